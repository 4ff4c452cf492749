internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import DataTransfer

struct ExportCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "export", abstract: "Export keys as NDJSON, or copy the cluster to etcd.",
    discussion: """
      Prints one {"key":…,"value":…} object per line, with key_b64 and value_b64 for binary data. \
      All keys are read at the same revision. kvctl import reads this format, and skips the \
      keys whose lease field marks them as temporary.

      --to-etcd copies all keys, leases, roles and users to an etcd cluster, and verifies the \
      copy. --follow also replicates changes until Ctrl-C. To cut over, stop the clients, stop \
      the export, and restart the clients against etcd. Locks keep their holders and queues.

      etcd's revision must be far above Quoin's, so that no revision goes down. If it is not, \
      the export changes nothing, and prints the commands that raise it.

      Examples:
        kvctl export user/ > users.ndjson
        kvctl export --skip-leased --at '1 hour ago' > before.ndjson
        kvctl export --to-etcd 10.0.0.9:2379 --follow
      """)

  @Argument(help: "Export only keys with this prefix (accepts escapes such as \\xHH).")
  var prefix: KeyArgument?
  @Flag(help: "Omit keys attached to a lease: locks, sessions and keys with a TTL.")
  var skipLeased = false
  @OptionGroup var bounds: RangeOptions
  @OptionGroup var read: ReadOptions
  @Option(
    help: ArgumentHelp(
      "Endpoint of the destination etcd cluster (3.4 or later).", valueName: "host:port"))
  var toEtcd: String?
  @OptionGroup var etcd: EtcdCopyOptions
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func validate() throws {
    try etcd.check(toEtcd, option: "--to-etcd")
    guard toEtcd != nil else { return }
    guard try bounds.range(prefix: prefix) == nil, !skipLeased, read.revision == nil,
      read.at == nil, read.consistency == .linearizable
    else {
      throw ValidationError(
        "--to-etcd copies the current state of all keys; remove the prefix, --start, --end, "
          + "--skip-leased, --revision, --at, --stale and --by-lease.")
    }
  }

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    if let toEtcd {
      return try await etcd.copy(etcd: toEtcd, quoin: client, isExport: true, format: output.format)
    }
    let query = RangeQuery(
      range: try bounds.range(prefix: prefix) ?? .all,
      revision: try await read.wantedRevision(client))
    var printer = Printer()
    let monitor = TerminalProgressMonitor()
    defer { monitor.clear() }
    // Show no progress indicator if the records are printed to a terminal, where the user already
    // sees them arrive.
    let showsProgress = !Terminal.Stream.output.isTerminal
    var count = 0
    try await KeyExporter.run(
      query, from: client, consistency: read.consistency, skipsLeased: skipLeased
    ) { record in
      try printer.line(record)
      count += 1
      if showsProgress, count % 1000 == 0 {
        monitor.update(share: nil, "exported \(NumberFormat.grouped(count)) keys")
      }
    }
    try printer.flush()
  }
}
