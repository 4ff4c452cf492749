internal import ArgumentParser
internal import Backups
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterBootstrap
internal import DataTransfer
internal import JSONText
internal import KeyValueClient
internal import KeyValueStore
internal import RaftTypes
internal import WriteAheadLog

struct RestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Restore from a backup directory or a snapshot file.",
    discussion: """
      Rebuilds and verifies the state at the given time, to the second, and prints a summary. \
      A snapshot file has only one state, so it takes no --at.

      --file saves that state as a snapshot for kvctl snapshot restore.

      --prefix restores the keys with that prefix in a running cluster. Like kvctl revert, it \
      deletes matching keys that were created after the given time. Without --at, that is the \
      end of the backups: writes since then are undone, and a mistake before then is not.

      --single-key does the same for one key. Both exit with 3 if no key matches, then or now.

      Without these options, nothing is changed.

      Examples:
        kvctl restore /var/backups/quoin
        kvctl restore /var/backups/quoin --at '2 days ago' --file then.snap
        kvctl restore /var/backups/quoin --at '1 hour ago' --prefix shop/ --dry-run
        kvctl restore before.snap --prefix shop/
      """)

  @Argument(help: "Backup directory (a node's backup.to, or a copy), or a snapshot file.")
  var source: String
  @Option(
    help: ArgumentHelp(
      "Time to restore: '10 minutes ago', 14:05, '2026-12-01 14:05:30'. Default: latest.",
      valueName: "time"),
    transform: PointInTime.option)
  var at: PointInTime?
  @Option(help: BackupSelector.help, transform: BackupSelector.option)
  var cluster: BackupSelector?
  @Option(help: "Save the state to this snapshot file, or - for standard output.")
  var file: String?
  @Option(help: "Restore the keys with this prefix in the running cluster.")
  var prefix: KeyArgument?
  @Option(help: ArgumentHelp("Restore this one key in the running cluster.", valueName: "key"))
  var singleKey: KeyArgument?
  @Flag(help: "Allow an empty prefix, which restores all keys.")
  var all = false
  @Flag(help: "Allow restoring keys from the backups or a snapshot of another cluster.")
  var fromOtherCluster = false
  @Flag(help: "Print the changes to the keys without applying them.")
  var dryRun = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  /// The keys to restore in the running cluster, or nil without `--prefix` or `--single-key`.
  private var selection: KeySelection? {
    get throws {
      (singleKey ?? prefix) == nil ? nil : try KeySelection(key: singleKey, prefix: prefix)
    }
  }

  func validate() throws {
    guard let selection = try selection else {
      guard all || dryRun || fromOtherCluster else { return }
      throw ValidationError(
        "--all, --dry-run and --from-other-cluster need --prefix or --single-key.")
    }
    guard file == nil else {
      throw ValidationError("Specify --file or the keys to restore, not both.")
    }
    try selection.confirm(all: all || dryRun, to: "restore")
  }

  func run() async throws {
    let destination = try file.map { path throws(CommandFailure) in try OutputDestination(path) }
    if let destination, let path = destination.path, FileKind.of(path) != .missing {
      throw CommandFailure("\(destination.name) already exists; specify a new file", status: .usage)
    }
    guard let destination else { return try await verifyOrRestoreKeys(dialer: Dialer()) }
    let (target, summary) = try await write(to: destination)
    _ = try target.finish()
    if output.format == .json { return try destination.report([summary]) }
    let name = destination.path == nil ? "FILE" : destination.name
    try destination.report([
      summary,
      "snapshot saved; to restore it, run kvctl snapshot restore \(name) --data DIR --members …",
    ])
  }

  private func verifyOrRestoreKeys(dialer: Dialer) async throws {
    let (store, descriptor) = try await completeState()
    var reverter: KeyRangeReverter?
    if let range = try selection?.range {
      let client = try connection.client(dialer: dialer)
      if !dryRun { InterruptSignal.watch() }
      if !fromOtherCluster { try await checkOrigin(descriptor.cluster, of: client) }
      if at == nil, isDirectory {
        Terminal.printError(
          "warning: without --at, the keys return to the last backed-up state, as of "
            + "\(store.appliedTime.utc). This undoes later writes, and no earlier change")
      } else if !isDirectory,
        BackupFile(name: String(source.split(separator: "/").last ?? "")) != nil
      {
        Terminal.printError(
          "warning: this snapshot of a backup lacks the writes after \(store.appliedTime.utc); "
            + "for a later state, pass its directory and --at")
      }
      reverter = try await restoreKeys(range, from: store, to: client)
    }
    guard !dryRun else { return }
    let result =
      reverter?.summary
      ?? "nothing was changed; use --file to save this state, or --prefix to restore keys"
    try output.print([summary(of: store), result]) {
      describe(store, in: &$0)
      reverter?.writeCounts(to: &$0)
    }
  }

  /// Writes the restored state to a staging file. This is a separate function so that the state's
  /// memory is freed before verification loads the file again.
  private func write(to destination: OutputDestination) async throws -> (StagedSnapshotFile, String)
  {
    let state = try await completeState()
    let target = try StagedSnapshotFile(
      destination, holding: state.store.view(), state.descriptor, monitor: TerminalProgressMonitor()
    )
    guard output.format == .json else { return (target, summary(of: state.store)) }
    let document = JSONWriter.object { describe(state.store, in: &$0) }
    return (target, String(decoding: document, as: UTF8.self))
  }

  private func describe(_ store: Store, in json: inout JSONWriter) {
    json.member("keys", UInt64(store.statistics.keys))
    json.member("revision", store.revision.number)
    json.name("state_hash")
    json.value(hexadecimal: store.stateHash)
    json.member("time_ms", store.appliedTime.milliseconds)
  }

  private func summary(of store: Store) -> String {
    "\(NumberFormat.counted(store.statistics.keys, "key")) at revision \(store.revision.number), "
      + "hash \(NumberFormat.hash(store.stateHash)), as of \(store.appliedTime.utc)"
  }

  private var isDirectory: Bool { FileKind.of(source) == .directory }

  private func completeState() async throws -> (store: Store, descriptor: SnapshotDescriptor) {
    let monitor = TerminalProgressMonitor()
    guard isDirectory else {
      let state = try await BackedUpState(
        from: source, at: at?.time, cluster: cluster, monitor: monitor)
      return (state.store, state.descriptor)
    }
    let state = try await BackupDirectory(source, at: at?.time, cluster: cluster, monitor: monitor)
      .state(overwritesKeys: selection != nil)
    return (state.store, state.descriptor)
  }

  /// Throws unless the backup is from the running cluster's current or an earlier recovery epoch. A
  /// later or parallel epoch belongs to a copy of the cluster, such as one from a recovery drill.
  private func checkOrigin(_ origin: ClusterID, of client: KeyValueClient) async throws {
    let running = try await client.status().cluster
    guard origin != running, origin.number != running.number || origin.epoch >= running.epoch
    else { return }
    throw CommandFailure(
      "\(source) is from \(origin.fullName), but kvctl is connected to \(running.fullName); "
        + "nothing was changed; to replace its keys anyway, add --from-other-cluster")
  }

  private func restoreKeys(_ range: KeyRange, from store: Store, to client: KeyValueClient)
    async throws
    -> KeyRangeReverter
  {
    var query = RangeQuery(range: range, limit: 1000)
    var page: ArraySlice<KeyValue> = []
    var reverter = KeyRangeReverter(client, isDryRun: dryRun)
    try await reverter.run(range, as: output.format) {
      if page.isEmpty {
        page = try store.read(query).items[...]
        query.after = page.last?.key
      }
      return page.popFirst()
    }
    return reverter
  }
}
