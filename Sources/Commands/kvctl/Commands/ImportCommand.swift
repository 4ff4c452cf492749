internal import ArgumentParser
internal import ClusterAdmin
internal import ClusterBootstrap
internal import DataTransfer
internal import JSONText
internal import KeyValueClient

struct ImportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "import", abstract: "Import keys from an export file or from etcd.",
    discussion: """
      With a file, works like kvctl load, except that the default format is NDJSON.

      --from-etcd copies all keys and leases from an etcd cluster. --follow then replicates \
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
  @Flag(help: "Keep replicating changes from etcd until Ctrl-C.")
  var follow = false
  @Flag(help: "Delete every key that etcd does not have, and replace leases with conflicting IDs.")
  var prune = false
  @Flag(help: "Overwrite this cluster's own keys, and discard its history. Implied by --prune.")
  var overwrite = false
  @Option(help: ArgumentHelp("CA certificate that verifies etcd's certificate.", valueName: "file"))
  var etcdCacert: String?
  @Option(help: ArgumentHelp("Client certificate for etcd.", valueName: "file"))
  var etcdCert: String?
  @Option(help: ArgumentHelp("Private key of --etcd-cert.", valueName: "file"))
  var etcdKey: String?
  @Option(
    help: ArgumentHelp(
      "etcd user with read access to all keys. Prompts for the password if it is omitted.",
      valueName: "name[:password]"))
  var etcdUser: String?

  @OptionGroup var load: LoadCommand

  func validate() throws {
    guard let fromEtcd else {
      guard !follow else { throw ValidationError("--follow needs --from-etcd.") }
      guard !prune else { throw ValidationError("--prune needs --from-etcd.") }
      guard !overwrite else { throw ValidationError("--overwrite needs --from-etcd.") }
      guard (etcdCacert ?? etcdCert ?? etcdKey ?? etcdUser) == nil else {
        throw ValidationError(
          "--etcd-user, --etcd-cacert, --etcd-cert and --etcd-key need --from-etcd.")
      }
      return
    }
    guard (etcdCert == nil) == (etcdKey == nil) else {
      throw ValidationError("--etcd-cert and --etcd-key must be specified together.")
    }
    guard Endpoint(fromEtcd) != nil else {
      throw ValidationError("--from-etcd must be host:port, such as 10.0.0.1:2379.")
    }
    guard load.file == "-" else {
      throw ValidationError("Specify a file or --from-etcd, not both.")
    }
  }

  func run() async throws {
    let dialer = Dialer()
    guard let endpoint = fromEtcd.flatMap({ Endpoint($0) }) else {
      try SnapshotSource.rejectEtcdSnapshot(at: load.file)
      return try await load.run(expectsJSON: true, dialer: dialer)
    }
    let endpoints = try load.access.resolve(load.endpoints, dialer: dialer)
    guard !endpoints.contains(endpoint) else {
      throw CommandFailure(
        "\(endpoint) is the destination cluster; specify the etcd endpoint with --from-etcd",
        status: .usage)
    }
    let client = KeyValueClient(
      ClientConfiguration(toward: endpoints, deadline: load.timeout.duration, dialer: dialer))
    // Check that the destination responds before contacting etcd.
    _ = try await client.status()
    var source = endpoint
    if etcdCacert != nil || etcdCert != nil { source.isSecure = true }
    let encryption = ClientEncryption(
      authority: try etcdCacert.map(TextFileReader.contents),
      certificate: try etcdCert.map(TextFileReader.contents),
      key: try etcdKey.map(TextFileReader.contents))
    if etcdUser != nil, fromEtcd?.hasPrefix("http://") == false {
      let plain = Dialer()
      plain.keepSecretsOnLoopback()
      try plain.checkSecretsMayBeSent(for: [source])
    }
    let login = try etcdUser.map { text in
      // Do not read the etcd password from $QUOIN_PASSWORD_FILE, which holds the password for the
      // destination Quoin cluster.
      let (user, password) =
        try text.contains(":")
        ? CredentialResolver.nameAndPassword(text)
        : (text, Terminal.readSecret("etcd password for \(text): "))
      return EtcdGatewayClient.UserCredentials(user: user, password: password)
    }
    var importer = try await ClusterCopier(
      from: source, encryption: encryption, login: login, to: client, prunes: prune,
      overwrites: overwrite || prune, monitor: TerminalProgressMonitor())
    InterruptSignal.watch()
    try await importer.run(following: follow) { line in
      try load.output.note([line])
    }
    try load.output.print { $0.member("verified", true) }
  }
}
