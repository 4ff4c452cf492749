internal import ArgumentParser
internal import Backups
internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import KeyValueStore
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

struct RestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Restores to a point in time from a backup directory.",
    discussion: """
      Makes the state of that second, checks it, and says what it holds. --file saves it as a \
      snapshot, of which kvctl snapshot restore makes a cluster. --prefix makes keys of a cluster \
      that runs what they were then, as revert does: newer ones are deleted.
      """)

  @Argument(help: "What a node's backup.to names, or a copy of it.")
  var directory: String
  @Option(
    help: ArgumentHelp(
      "'10 minutes ago', 14:05, '2026-12-01 14:05:30'; default: the newest.", valueName: "time"),
    transform: PointInTime.option)
  var at: PointInTime?
  @Option(help: "Save the state as this snapshot; - is standard output.")
  var file: String?
  @Option(help: "Put back the keys with this prefix; every key is \"\" --all.")
  var prefix: KeyText?
  @Flag(help: "The prefix may be empty: every key there is.")
  var all = false
  @Flag(help: "With --prefix: only print what would be done.")
  var dryRun = false
  @OptionGroup var connection: ConnectionOptions

  private typealias Reader = BackupReader<PosixFileSystem>

  func validate() throws {
    guard file == nil || prefix == nil else {
      throw ValidationError("--file or --prefix, not both.")
    }
    guard prefix != nil || !(all || dryRun) else {
      throw ValidationError("--all and --dry-run go with --prefix.")
    }
    guard all || dryRun || prefix?.bytes.isEmpty != true else {
      throw ValidationError("That is every key of the cluster: add --all to restore them all.")
    }
  }

  func run() async throws {
    let destination = try file.map { path throws(CommandFailure) in try Destination(path) }
    if let destination, let path = destination.path, FileKind.of(path) != .nothing {
      throw CommandFailure("\(destination.name) exists: name a new file", status: .usage)
    }
    guard let destination else { return try await checkOrPutBack() }
    let (target, summary) = try await write(to: destination)
    _ = try target.finish()
    let name = destination.path == nil ? "FILE" : destination.name
    try destination.report([
      summary, "saved; next: kvctl snapshot restore \(name) --data DIR --members …",
    ])
  }

  private func checkOrPutBack() async throws {
    let store = try await completeState().store
    var lines = [summary(of: store)]
    if let prefix {
      lines.append(try await putBack(.prefix(prefix.bytes), from: store))
    } else {
      lines.append("nothing was changed: --file saves this state, --prefix puts keys back")
    }
    var printer = Printer()
    for line in lines where !dryRun { try printer.line(line) }
    try printer.flush()
  }

  /// A function of its own, so that the state is freed before the file is decoded again.
  private func write(to destination: Destination) async throws -> (SnapshotTarget, String) {
    let state = try await completeState()
    let target = try SnapshotTarget(destination, holding: state.store.view(), state.descriptor)
    return (target, summary(of: state.store))
  }

  private func summary(of store: Store) -> String {
    "\(Figures.counted(store.statistics.keys, "key")) at revision \(store.revision.number), "
      + "hash \(Figures.hash(store.stateHash)), as of \(store.appliedTime.utc)"
  }

  /// The requested state; throws if the backups do not reach its time.
  private func completeState() async throws -> Reader.State {
    let state = try await read()
    guard let known = state.completeUntil else { return state }
    let missing = state.missingUntil.map { "the files from then to \($0.utc) are missing" }
    let epoch = state.hasLaterEpoch ? " of epoch \(state.descriptor.cluster.epoch)" : ""
    let end = "the backups\(epoch) end at \(known.utc)"
    guard let at else {
      guard let missing else { return state }
      throw CommandFailure(
        "\(end): \(missing). Add them, or accept the loss with --at '\(known.utc)' (with "
          + "--prefix, an earlier time); nothing was changed")
    }
    // Their last second is known in part: enough to look at, not enough to overwrite keys with.
    guard prefix == nil, at.time.second == known.second else {
      let cause = missing ?? "nothing in \(directory) shows that they ran after that"
      let newest = missing == nil ? ", or leave out --at for the newest state" : ""
      throw CommandFailure("\(end): \(cause). Choose an earlier time\(newest); nothing was changed")
    }
    Terminal.complain("\(end): later writes are not in them")
    return state
  }

  private func read() async throws -> Reader.State {
    guard FileKind.of(directory) == .directory else {
      throw CommandFailure(
        "\(directory) is no directory; a single snapshot is for kvctl snapshot restore",
        status: .usage)
    }
    let reader = try await open()
    do throws(Reader.Fault) {
      return try reader.state(at: at?.time) { name in
        let store = try? SnapshotSource("\(directory)/\(name)").load()
        if store == nil { Terminal.complain("\(name) is damaged, and is passed over") }
        return store
      }
    } catch {
      throw CommandFailure(sentence(error))
    }
  }

  /// Lists the directory. A node that runs has not written its last seconds yet; if those are
  /// requested, waits for its next heartbeat.
  private func open() async throws -> Reader {
    let files = PosixFileSystem(root: directory, access: .readOnly)
    var reader = try Reader(files)
    guard let at else { return reader }
    let deadline = min(time_t(clamping: at.time.second), time(nil)) + Backups.Limits.logSeconds + 3
    var isWaiting = false
    while reader.lastHeartbeat?.second ?? 0 <= at.time.second, time(nil) < deadline {
      if !isWaiting { Terminal.complain("waiting for the node to back up \(at.time.utc)") }
      isWaiting = true
      try await Task.sleep(for: .milliseconds(500))
      reader = try Reader(files)
    }
    return reader
  }

  private func sentence(_ fault: Reader.Fault) -> String {
    switch fault {
    case .empty: "\(directory) has no snapshot that can be read: name the directory of backup.to"
    case .severalClusters:
      "\(directory) has backups of several clusters, as the second part of each name says: move "
        + "those of one to a directory of their own"
    case .tooEarly(let oldest): "the backups begin at \(oldest.utc): choose a later time"
    case .gap(let after, let until):
      "the backups have a gap from \(after.utc) \(until.map { "to \($0.utc)" } ?? "on"): choose "
        + "another time with --at, or add another node's files"
    case .damaged(let name):
      "\(name) is damaged, or of a newer version: take another copy of it, or choose another time"
    }
  }

  private func putBack(_ range: KeyRange, from store: Store) async throws -> String {
    var query = RangeQuery(range: range, limit: 1000)
    var page: ArraySlice<KeyValue> = []
    var work = Reversion(try connection.client(), isRehearsal: dryRun)
    try await work.run(range) {
      if page.isEmpty {
        page = try store.read(query).items[...]
        query.after = page.last?.key
      }
      return page.popFirst()
    }
    return work.summary
  }
}

extension LogTime {
  fileprivate var second: UInt64 { milliseconds / 1000 }
}
