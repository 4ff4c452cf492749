internal import ArgumentParser
internal import Backups
internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import KeyValueStore
internal import PosixStorage
internal import RaftTypes
internal import SystemPackage
internal import WriteAheadLog

struct RestoreCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Brings back any second from a directory of backups.",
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
  @Option(help: "Save the state as this snapshot.")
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
    if let file, access(file, F_OK) == 0 {
      throw CommandFailure("\(file) exists: name a new file", status: .usage)
    }
    let state = try read()
    let store = state.store
    if at != nil, state.isLast {
      let end = "the backups end at \(store.appliedTime.utc)"
      guard prefix == nil else {
        throw CommandFailure(
          "\(end), so later writes would be undone too: leave --at out if that is meant, or try "
            + "kvctl revert; nothing was changed")
      }
      Terminal.complain("\(end): later writes are not in them")
    }
    var lines = [
      "\(Figures.counted(store.statistics.keys, "key")) at revision \(store.revision.number), "
        + "hash \(Figures.hash(store.stateHash)), as of \(store.appliedTime.utc)"
    ]
    if let prefix {
      lines.append(try await putBack(.prefix(prefix.bytes), from: store))
    } else if let file {
      try save(state, as: file)
      lines.append("saved; next: kvctl snapshot restore \(file) --data DIR --members …")
    } else {
      lines.append("nothing was changed: --file saves this state, --prefix puts keys back")
    }
    var printer = Printer()
    for line in lines where !dryRun { try printer.line(line) }
    try printer.flush()
  }

  private func read() throws -> Reader.State {
    guard FileKind.of(directory) == .directory else {
      throw CommandFailure(
        "\(directory) is no directory; a single snapshot is for kvctl snapshot restore",
        status: .usage)
    }
    let reader = try Reader(PosixFileSystem(root: directory, access: .readOnly))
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

  private func sentence(_ fault: Reader.Fault) -> String {
    switch fault {
    case .empty: "\(directory) has no snapshot that can be read: name the directory of backup.to"
    case .severalClusters:
      "\(directory) has backups of several clusters, as the second part of each name says: move "
        + "those of one to a directory of their own"
    case .tooEarly(let oldest): "the backups begin at \(oldest.utc): choose a later time"
    case .gap(let after, let until):
      "the backups lack writes from \(after.utc) \(until.map { "to \($0.utc)" } ?? "on"): choose "
        + "another time with --at, or add another node's files"
    case .damaged(let name):
      "\(name) is damaged, or of a newer version: take another copy of it, or choose another time"
    }
  }

  private func save(_ state: Reader.State, as file: String) throws {
    let path = FilePath(try LocalCluster.absolute(file))
    let files = PosixFileSystem(root: path.removingLastComponent().string)
    do throws(LogFault) {
      var writer = try SnapshotWriter(
        files, state.descriptor, isAlone: true, name: path.lastComponent?.string ?? "")
      for chunk in SnapshotEncoder(state.store.view()) { try writer.append(chunk[...]) }
      _ = try writer.finish()
    } catch {
      throw CommandFailure("cannot write \(file): \(error)")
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
