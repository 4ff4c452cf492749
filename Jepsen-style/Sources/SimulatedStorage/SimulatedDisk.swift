package import BinaryCodec
package import Determinism
package import Faults
package import WriteAheadLog

/// A copy of everything below a data directory.
package struct DirectoryCopy {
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
/// Each mutating call is one step. The disk can crash in the middle of a step, after which every
/// call fails until `restart`. A power loss keeps any subset of the unsynced sectors, file sizes
/// and directory changes, and may tear a sector at any byte. `restart(afterPowerLoss:)` draws one
/// such state; `afterCrash` returns a copy, so that a test can enumerate many.
package final class SimulatedDisk: FileSystem {
  package enum DirectoryEntry {
    case directory
    case file(SimulatedInode)
  }
  private struct DirectoryChange {
    /// The directory whose sync makes the change durable.
    let directory: String
    let removed: String?
    let added: (path: String, item: DirectoryEntry)?
    /// Set when a sync covering this change fails. Later syncs succeed without persisting it.
    var isAbandoned = false
  }

  package private(set) var names: [String: DirectoryEntry] = [:]
  private var durableNames: [String: DirectoryEntry] = [:]
  private var unsyncedNames: [DirectoryChange] = []
  private var deletedDirectories: Set<String> = []
  /// The number of mutating calls so far.
  package private(set) var steps = 0
  /// The step during which the disk crashes. That step's effect may partially survive.
  package var crashStep: Int?
  /// Errors to inject, by step. The disk stays up. A sync that fails this way abandons its changes,
  /// as on Linux: they stay visible, but no later sync persists them.
  package var faults: [Int: FileSystemError] = [:]
  /// Paths whose writes fail with EIO.
  package var unwritable: Set<String> = []
  /// A description of each step of a strict disk, for failure messages and ordering assertions.
  package private(set) var trace: [String] = []
  package internal(set) var bytesRead = 0
  package internal(set) var largestRead = 0
  /// Receives the data of every write.
  package var onWrite: ((Bytes) -> Void)?
  package private(set) var isDown = false
  /// Whether syncs report success without persisting anything.
  package var ignoresSyncs = false
  /// Like `ignoresSyncs`, but the simulator is not told that syncs were ignored. Used to test that
  /// the simulator's checks detect the resulting data loss.
  package var ignoresSyncsUntracked = false
  /// The number of file syncs so far.
  package internal(set) var syncs = 0
  /// Makes the next sync fail once. Its changes stay pending.
  package var failsNextSync = false
  package var failsNextWrite = false
  /// The maximum total size of all files, in bytes.
  package var capacity = Int.max
  /// Whether a directory sync reported success without persisting pending changes.
  private var hasIgnoredDirectorySync = false
  private let tear: TornWriteOptions
  /// Whether files keep each sector's previous contents, to simulate lost writes.
  private let keepsPreviousSectors: Bool
  let isStrict: Bool
  package var counts = FaultCounts()

  /// - Parameter isStrict: For tests of the log alone. A strict disk records `trace` and lists
  ///   directories in no order. Its unreadable sectors reject partial writes, and are repaired only
  ///   by a full write or a truncation.
  package init(
    _ tear: TornWriteOptions = TornWriteOptions(), keepsPreviousSectors: Bool = false,
    isStrict: Bool = false
  ) {
    self.tear = tear
    self.keepsPreviousSectors = keepsPreviousSectors
    self.isStrict = isStrict
  }

  // MARK: Crashes

  /// Schedules a crash: the next `count` mutating calls succeed, and the disk crashes during the
  /// one after.
  package func crash(after count: Int) { crashStep = steps + count + 1 }

  package func crash() { isDown = true }

  /// Restarts after a process crash. Unsynced data is kept.
  package func restart() {
    isDown = false
    crashStep = nil
    failsNextSync = false
    failsNextWrite = false
  }

  /// Replaces the disk with an empty one.
  package func wipe() {
    resetNames(to: [:])
    restart()
  }

  /// Returns an independent copy of all files and directories.
  package func directoryCopy() -> DirectoryCopy { DirectoryCopy(names: names) }

  /// Replaces the disk's contents with an earlier copy.
  package func replaceFiles(by copy: DirectoryCopy) {
    resetNames(to: DirectoryCopy(names: copy.names).names)
  }

  /// Returns another disk on which all current contents are durable.
  package func copy() -> SimulatedDisk { disk(with: directoryCopy().names) }

  /// Replaces a file's content, durably.
  package func setBytes(_ path: String, _ bytes: [UInt8]) {
    names[path] = .file(SimulatedInode(bytes, keepsPreviousSectors: keepsPreviousSectors))
    durableNames[path] = names[path]
  }

  /// Deletes a file or a whole directory durably, as another program would. Open files stay usable.
  package func delete(_ path: String) {
    if case .directory? = names[path] { deletedDirectories.insert(path) }
    let isKept = { (name: String) in name != path && !name.hasPrefix(path + "/") }
    names = names.filter { isKept($0.key) }
    durableNames = durableNames.filter { isKept($0.key) }
    unsyncedNames.removeAll { change in change.added.map { !isKept($0.path) } ?? false }
  }

  /// Empties a file in place and durably, as another program would.
  package func truncate(_ path: String) {
    inode(path)?.resize(to: 0)
    inode(path)?.sync()
  }

  private func rejectIfDeleted(_ directory: String) throws(FileSystemError) {
    if deletedDirectories.contains(directory) { throw .notFound(path: directory) }
  }

  /// Whether a power loss could drop data that was reported as synced.
  package var hasIgnoredSync: Bool {
    hasIgnoredDirectorySync || files.contains { $0.inode.hasIgnoredSync }
  }

  /// Persists what ignored syncs left behind, as a disk that lies does in its own time.
  package func writeBackIgnoredSyncs() {
    for (_, inode) in files where inode.hasIgnoredSync { inode.sync() }
    guard hasIgnoredDirectorySync else { return }
    for change in unsyncedNames where !change.isAbandoned { Self.apply(change, to: &durableNames) }
    unsyncedNames.removeAll { !$0.isAbandoned }
    hasIgnoredDirectorySync = false
  }

  /// Every file with its path, in the order of the paths.
  package var files: [(path: String, inode: SimulatedInode)] {
    names.keys.sorted().compactMap { path in
      if case .file(let inode)? = names[path] { (path, inode) } else { nil }
    }
  }

  package func inode(_ path: String) -> SimulatedInode? {
    if case .file(let inode)? = names[path] { inode } else { nil }
  }

  /// Runs `body` with the disk accessible, even if it has crashed.
  package func whileUp<Result>(_ body: () -> Result) -> Result {
    let saved = (isDown, steps, crashStep)
    (isDown, crashStep) = (false, nil)
    defer { (isDown, steps, crashStep) = saved }
    return body()
  }

  /// Restarts after a power loss. Each unsynced change is randomly kept or lost.
  package func restart(afterPowerLoss random: inout SeededRandom) {
    resetNames(to: survivingNames(.seeded(0), &random))
    for (_, inode) in files { inode.losePower(tear, &random, &counts) }
    restart()
  }

  /// Returns a randomly chosen state that the disk could be in after a power loss.
  package func afterCrash(_ random: inout SeededRandom) -> SimulatedDisk {
    afterCrash(.seeded(0), &random)
  }

  /// Returns the disk as it would be after a power loss with this outcome.
  package func afterCrash(_ outcome: CrashOutcome) -> SimulatedDisk {
    var random = outcome.random
    return afterCrash(outcome, &random)
  }

  private func afterCrash(_ outcome: CrashOutcome, _ random: inout SeededRandom) -> SimulatedDisk {
    var kept = survivingNames(outcome, &random)
    // Sort the paths so that the result is deterministic for a seed.
    for path in kept.keys.sorted() {
      guard case .file(let inode)? = kept[path] else { continue }
      kept[path] = .file(inode.afterCrash(outcome, &random))
    }
    return disk(with: kept)
  }

  private func survivingNames(
    _ outcome: CrashOutcome, _ random: inout SeededRandom
  ) -> [String: DirectoryEntry] {
    var kept = durableNames
    for (index, change) in unsyncedNames.enumerated()
    where outcome.keepsName(index, of: unsyncedNames.count, &random) {
      Self.apply(change, to: &kept)
    }
    // A directory sorts before its contents, so a lost one takes its whole subtree along.
    for path in kept.keys.sorted() {
      let directory = Self.parent(path)
      if !directory.isEmpty, kept[directory] == nil { kept[path] = nil }
    }
    return kept
  }

  private func disk(with names: [String: DirectoryEntry]) -> SimulatedDisk {
    let disk = SimulatedDisk(tear, keepsPreviousSectors: keepsPreviousSectors, isStrict: isStrict)
    disk.onWrite = onWrite
    disk.resetNames(to: names)
    return disk
  }

  private func resetNames(to durable: [String: DirectoryEntry]) {
    (names, durableNames, unsyncedNames) = (durable, durable, [])
    hasIgnoredDirectorySync = false
  }

  /// Counts a mutating call, and returns whether the disk crashes during it.
  func step(_ operation: @autoclosure () -> String) throws(FileSystemError) -> Bool {
    try rejectIfDown()
    steps += 1
    if isStrict { trace.append(operation()) }
    if let fault = faults[steps] { throw fault }
    isDown = steps == crashStep
    return isDown
  }

  /// Counts the sync of a file, and throws if it crashes or fails.
  func syncStep(_ path: String, _ inode: SimulatedInode) throws(FileSystemError) {
    do {
      try finish(try step("sync \(path)"))
    } catch {
      if !isDown { inode.abandonUnsyncedChanges() }
      throw error
    }
  }

  func rejectIfDown() throws(FileSystemError) {
    if isDown { throw .io(path: "", operation: "power", code: 0) }
  }

  func finish(_ crashes: Bool) throws(FileSystemError) {
    if crashes { throw .io(path: "", operation: "power", code: 0) }
  }

  // MARK: FileSystem

  package func create(_ path: String) throws(FileSystemError) -> SimulatedFile {
    let crashes = try step("create \(path)")
    guard names[path] == nil else { throw .exists(path: path) }
    try rejectIfDeleted(Self.parent(path))
    let inode = SimulatedInode(keepsPreviousSectors: keepsPreviousSectors)
    change(removed: nil, added: (path, .file(inode)))
    try finish(crashes)
    return SimulatedFile(self, inode, path)
  }

  package func open(_ path: String) throws(FileSystemError) -> SimulatedFile {
    try rejectIfDown()
    guard case .file(let inode) = names[path] else { throw .notFound(path: path) }
    return SimulatedFile(self, inode, path)
  }

  package func status(of path: String) throws(FileSystemError) -> FileStatus {
    try rejectIfDown()
    guard let inode = inode(path) else { throw .notFound(path: path) }
    return FileStatus(
      id: UInt64(UInt(bitPattern: ObjectIdentifier(inode))), size: inode.content.count)
  }

  package func createDirectory(_ path: String) throws(FileSystemError) {
    let crashes = try step("mkdir \(path)")
    if names[path] == nil { change(removed: nil, added: (path, .directory)) }
    deletedDirectories.remove(path)
    try finish(crashes)
  }

  package func list(_ path: String) throws(FileSystemError) -> [String] {
    try rejectIfDown()
    try rejectIfDeleted(path)
    let paths = names.keys.filter { Self.parent($0) == path }
    return (isStrict ? paths : paths.sorted())
      .map { String($0.dropFirst(path.isEmpty ? 0 : path.utf8.count + 1)) }
  }

  package func rename(_ path: String, to target: String) throws(FileSystemError) {
    let crashes = try step("rename \(path) to \(target)")
    guard let item = names[path] else { throw .notFound(path: path) }
    change(removed: path, added: (target, item))
    try finish(crashes)
  }

  package func remove(_ path: String) throws(FileSystemError) {
    let crashes = try step("remove \(path)")
    guard names[path] != nil else { throw .notFound(path: path) }
    change(removed: path, added: nil)
    try finish(crashes)
  }

  package func syncDirectory(_ path: String) throws(FileSystemError) {
    try rejectIfDeleted(path)
    do {
      try finish(try step("sync directory \(path)"))
    } catch {
      for index in unsyncedNames.indices where !isDown && unsyncedNames[index].directory == path {
        unsyncedNames[index].isAbandoned = true
      }
      throw error
    }
    if ignoresSyncsUntracked { return }
    if ignoresSyncs {
      hasIgnoredDirectorySync =
        hasIgnoredDirectorySync || unsyncedNames.contains { $0.directory == path }
      counts.add(.lyingSync)
    } else {
      let isSynced: (DirectoryChange) -> Bool = { $0.directory == path && !$0.isAbandoned }
      for change in unsyncedNames where isSynced(change) { Self.apply(change, to: &durableNames) }
      unsyncedNames.removeAll(where: isSynced)
      hasIgnoredDirectorySync = hasIgnoredDirectorySync && !unsyncedNames.isEmpty
    }
  }

  /// Truncates the file to half its size, so that a crash can expose a partly truncated file.
  package func giveBackBlocks(of path: String) throws(FileSystemError) {
    guard let inode = inode(path), inode.openCount == 0 else { return }
    let crashes = try step("truncate \(path) \(inode.content.count / 2)")
    inode.resize(to: inode.content.count / 2)
    try finish(crashes)
    // Sync the inode directly instead of calling `SimulatedFile.sync`, which could consume a
    // pending injected sync failure. That failure is meant to stop the node, and an error in this
    // method would not.
    try syncStep(path, inode)
    if !ignoresSyncs, !ignoresSyncsUntracked { inode.sync() }
  }

  package func freeSpace() throws(FileSystemError) -> Int {
    try rejectIfDown()
    return capacity == .max ? 1 << 40 : max(0, capacity - used)
  }

  package var used: Int {
    // Iterating over the unordered dictionary is deterministic here, because a sum does not depend
    // on the order.
    names.values.reduce(0) { sum, item in
      if case .file(let inode) = item { sum + inode.content.count } else { sum }
    }
  }

  private func change(removed: String?, added: (path: String, item: DirectoryEntry)?) {
    let change = DirectoryChange(
      directory: Self.parent(removed ?? added?.path ?? ""), removed: removed, added: added)
    unsyncedNames.append(change)
    Self.apply(change, to: &names)
  }

  private static func apply(_ change: DirectoryChange, to names: inout [String: DirectoryEntry]) {
    if let removed = change.removed { names[removed] = nil }
    guard let (target, item) = change.added else { return }
    names[target] = item
    // Renaming a directory moves its contents too.
    guard case .directory = item, let removed = change.removed else { return }
    for path in names.keys where path.hasPrefix(removed + "/") {
      names[target + path.dropFirst(removed.count)] = names.removeValue(forKey: path)
    }
  }

  private static func parent(_ path: String) -> String {
    path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[..<$0]) } ?? ""
  }
}
