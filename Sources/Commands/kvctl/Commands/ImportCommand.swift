internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap
internal import KeyValueClient

struct ImportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "import", abstract: "Import keys from an export file or from etcd.",
    discussion: """
      With a file, works like kvctl load, except that the default format is NDJSON.

      --from-etcd copies all keys, leases, roles and users from an etcd cluster, and lists the \
      users who need a new password. --follow then replicates \
      changes until Ctrl-C. To cut over, stop the clients, stop the import, and restart the \
      clients against Quoin.

      The import ends by comparing both clusters, and succeeds only if nothing is missing. Keys \
      that exist only in Quoin are reported and kept, unless you pass --prune.

      The import raises Quoin's revision far above etcd's. Without --overwrite, it fails if that \
      would discard old values from Quoin's history, or if it would overwrite a key that did not \
      come from this etcd.

      Examples:
        kvctl import users.ndjson
        kvctl import --from-etcd 10.0.0.9:2379 --follow
      """)

  @Option(
    help: ArgumentHelp(
      "Endpoint of the source etcd cluster (3.4 or later).", valueName: "host:port"))
  var fromEtcd: String?
  @OptionGroup var etcd: EtcdCopyOptions
  @OptionGroup var load: LoadCommand

  func validate() throws {
    try etcd.check(fromEtcd, option: "--from-etcd")
    guard fromEtcd == nil || load.file == "-" else {
      throw ValidationError("Specify a file or --from-etcd, not both.")
    }
  }

  func run() async throws {
    let dialer = Dialer()
    guard let fromEtcd else {
      try SnapshotSource.rejectEtcdSnapshot(at: load.file)
      return try await load.run(expectsJSON: true, dialer: dialer)
    }
    let endpoints = try load.access.resolve(load.endpoints, dialer: dialer)
    let client = KeyValueClient(
      ClientConfiguration(toward: endpoints, deadline: load.timeout.duration, dialer: dialer))
    try await etcd.copy(etcd: fromEtcd, quoin: client, isExport: false, format: load.output.format)
  }
}
