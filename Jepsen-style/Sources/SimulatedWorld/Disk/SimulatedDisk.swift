internal import BinaryCodec
internal import Determinism
internal import Faults
internal import WriteAheadLog

/// A copy of everything below a data directory.
struct DirectoryCopy {
  fileprivate let names: [String: SimulatedDisk.DirectoryEntry]

  fileprivate init(names: [String: SimulatedDisk.DirectoryEntry]) {
    self.names = names.mapValues { item in
      if case .file(let inode) = item { .file(inode.copy()) } else { item }
    }
  }
}

/// An in-memory `FileSystem` that loses unsynced data like a real disk, so that the production log
/// can run on it.
///
/// It can crash in the middle of a call, after which every call fails until `restart`.
final class SimulatedDisk: FileSystem {
  enum DirectoryEntry {
    case directory
    case file(SimulatedInode)
  }
  private struct DirectoryChange {
    let directory: String
    let removed: String?
    let added: String?
    /// The directory entries at the `removed` and `added` paths before the change, kept so that a
    /// power loss can undo it.
    let oldRemoved: DirectoryEntry?
    let oldAdded: DirectoryEntry?
    let item: DirectoryEntry?
  }

  private var names: [String: DirectoryEntry] = [:]
  private var unsyncedNames: [DirectoryChange] = []
  /// The number of mutating calls left before the scheduled crash.
  private var stepsLeft: Int?
  private(set) var isDown = false
  /// Whether syncs report success without persisting anything.
  var ignoresSyncs = false
  /// Like `ignoresSyncs`, but the simulator is not told that syncs were ignored. Used to test that
  /// the simulator's checks detect the resulting data loss.
  var ignoresSyncsUntracked = false
  /// The number of file syncs so far.
  var syncs = 0
  /// Makes the next sync fail once.
  var failsNextSync = false
  var failsNextWrite = false
  /// The maximum total size of all files, in bytes.
  var capacity = Int.max
  /// Whether a directory sync reported success without persisting pending changes.
  private var hasIgnoredDirectorySync = false
  private let tear: TornWriteOptions
  /// Whether files keep each sector's previous contents, to simulate lost writes.
  private let keepsPreviousSectors: Bool
  var counts = FaultCounts()

  init(_ tear: TornWriteOptions = TornWriteOptions(), keepsPreviousSectors: Bool = false) {
    self.tear = tear
    self.keepsPreviousSectors = keepsPreviousSectors
  }

  // MARK: Crashes

  /// Schedules a crash: the next `steps` mutating calls succeed, and the disk crashes during the
  /// one after.
  func crash(after steps: Int) { stepsLeft = steps }

  func crash() { isDown = true }

  /// Restarts after a process crash. Unsynced data is kept.
  func restart() {
    isDown = false
    stepsLeft = nil
    failsNextSync = false
    failsNextWrite = false
  }

  /// Replaces the disk with an empty one.
  func wipe() {
    names = [:]
    unsyncedNames = []
    hasIgnoredDirectorySync = false
    restart()
  }

  /// Returns an independent copy of all files and directories.
  func copy() -> DirectoryCopy { DirectoryCopy(names: names) }

  /// Replaces the disk's contents with an earlier copy.
  func replaceFiles(by copy: DirectoryCopy) {
    names = DirectoryCopy(names: copy.names).names
    unsyncedNames = []
    hasIgnoredDirectorySync = false
  }

  /// Whether a power loss could drop data that was reported as synced.
  var hasIgnoredSync: Bool {
    hasIgnoredDirectorySync || files.contains { $0.inode.hasIgnoredSync }
  }

  /// Every file with its path, in the order of the paths.
  var files: [(path: String, inode: SimulatedInode)] {
    names.keys.sorted().compactMap { path in
      if case .file(let inode)? = names[path] { (path, inode) } else { nil }
    }
  }

  func inode(_ path: String) -> SimulatedInode? {
    if case .file(let inode)? = names[path] { inode } else { nil }
  }

  /// Runs `body` with the disk accessible, even if it has crashed.
  func whileUp<Result>(_ body: () -> Result) -> Result {
    let (wasDown, steps) = (isDown, stepsLeft)
    (isDown, stepsLeft) = (false, nil)
    defer { (isDown, stepsLeft) = (wasDown, steps) }
    return body()
  }

  /// Restarts after a power loss. Each unsynced change is randomly kept or lost.
  func restart(afterPowerLoss random: inout SeededRandom) {
    var redo: [DirectoryChange] = []
    while let change = unsyncedNames.popLast() {
      if let added = change.added { names[added] = change.oldAdded }
      if let removed = change.removed { names[removed] = change.oldRemoved }
      redo.append(change)
    }
    for change in redo.reversed() where random.chance(1, in: 2) { apply(change) }
    hasIgnoredDirectorySync = false
    for path in names.keys.sorted() {
      let directory = Self.parent(path)
      if !directory.isEmpty, names[directory] == nil { names[path] = nil }
      if case .file(let inode)? = names[path] { inode.losePower(tear, &random, &counts) }
    }
    restart()
  }

  /// Counts a mutating call, and returns whether the disk crashes during it.
  func step() throws(FileSystemError) -> Bool {
    try rejectIfDown()
    guard let left = stepsLeft else { return false }
    stepsLeft = left - 1
    isDown = left == 0
    return isDown
  }

  func rejectIfDown() throws(FileSystemError) {
    if isDown { throw .io(path: "", operation: "power", code: 0) }
  }

  func finish(_ crashes: Bool) throws(FileSystemError) {
    if crashes { throw .io(path: "", operation: "power", code: 0) }
  }

  // MARK: FileSystem

  func create(_ path: String) throws(FileSystemError) -> SimulatedFile {
    let crashes = try step()
    guard names[path] == nil else { throw .exists(path: path) }
    let inode = SimulatedInode(keepsPreviousSectors: keepsPreviousSectors)
    change(removed: nil, added: path, .file(inode))
    try finish(crashes)
    return SimulatedFile(self, inode, path)
  }

  func open(_ path: String) throws(FileSystemError) -> SimulatedFile {
    try rejectIfDown()
    guard case .file(let inode) = names[path] else { throw .notFound(path: path) }
    return SimulatedFile(self, inode, path)
  }

  func createDirectory(_ path: String) throws(FileSystemError) {
    let crashes = try step()
    if names[path] == nil { change(removed: nil, added: path, .directory) }
    try finish(crashes)
  }

  func list(_ path: String) throws(FileSystemError) -> [String] {
    try rejectIfDown()
    return names.keys.filter { Self.parent($0) == path }.sorted()
      .map { String($0.dropFirst(path.isEmpty ? 0 : path.utf8.count + 1)) }
  }

  func rename(_ path: String, to target: String) throws(FileSystemError) {
    let crashes = try step()
    guard let item = names[path] else { throw .notFound(path: path) }
    change(removed: path, added: target, item)
    try finish(crashes)
  }

  func remove(_ path: String) throws(FileSystemError) {
    let crashes = try step()
    guard names[path] != nil else { throw .notFound(path: path) }
    change(removed: path, added: nil, nil)
    try finish(crashes)
  }

  func syncDirectory(_ path: String) throws(FileSystemError) {
    try finish(try step())
    if ignoresSyncsUntracked { return }
    if ignoresSyncs {
      hasIgnoredDirectorySync =
        hasIgnoredDirectorySync || unsyncedNames.contains { $0.directory == path }
      counts.add(.lyingSync)
    } else {
      unsyncedNames.removeAll { $0.directory == path }
      hasIgnoredDirectorySync = hasIgnoredDirectorySync && !unsyncedNames.isEmpty
    }
  }

  func giveBackBlocks(of path: String) throws(FileSystemError) {
    guard let inode = inode(path), inode.openCount == 0 else { return }
    let crashes = try step()
    inode.resize(to: inode.content.count / 2)
    try finish(crashes)
    // Sync the inode directly instead of calling `SimulatedFile.sync`, which could consume a
    // pending injected sync failure. That failure is meant to stop the node, and an error in this
    // method would not.
    try finish(try step())
    if !ignoresSyncs, !ignoresSyncsUntracked { inode.sync() }
  }

  func freeSpace() throws(FileSystemError) -> Int {
    try rejectIfDown()
    return capacity == .max ? 1 << 40 : max(0, capacity - used)
  }

  var used: Int {
    // Iterating over the unordered dictionary is deterministic here, because a sum does not depend
    // on the order.
    names.values.reduce(0) { sum, item in
      if case .file(let inode) = item { sum + inode.content.count } else { sum }
    }
  }

  private func change(removed: String?, added: String?, _ item: DirectoryEntry?) {
    let change = DirectoryChange(
      directory: Self.parent(added ?? removed ?? ""), removed: removed, added: added,
      oldRemoved: removed.flatMap { names[$0] }, oldAdded: added.flatMap { names[$0] }, item: item)
    unsyncedNames.append(change)
    apply(change)
  }

  private func apply(_ change: DirectoryChange) {
    if let removed = change.removed { names[removed] = nil }
    if let added = change.added { names[added] = change.item }
  }

  private static func parent(_ path: String) -> String {
    path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[..<$0]) } ?? ""
  }
}
