import BinaryCodec
import Determinism
import WriteAheadLog

/// An in-memory disk with realistic crash behavior: any subset of the unsynced sectors and
/// directory changes may survive a crash, and a sector may be torn at any byte.
final class CrashableDisk: FileSystem {
  enum DirectoryEntry {
    case directory
    case file(Inode)
  }
  /// A directory change that has not been synced.
  struct DirectoryChange {
    let directory: String
    let removed: String?
    let added: (name: String, node: DirectoryEntry)?
    /// Set when a sync covering this change fails. Later syncs succeed without persisting it.
    var isAbandoned = false
  }

  private(set) var names: [String: DirectoryEntry] = [:]
  private var durableNames: [String: DirectoryEntry] = [:]
  private var unsyncedNames: [DirectoryChange] = []

  /// The number of mutating disk operations so far.
  private(set) var steps = 0
  /// The step at which power fails. That step's effect may partially survive.
  var crashStep: Int?
  /// Errors to inject, by step number. The disk stays up after them.
  var faults: [Int: FileSystemError] = [:]
  private(set) var isDown = false
  /// The limit on the total size of all files, in bytes.
  var capacity = Int.max
  var bytesRead = 0
  /// Sectors whose reads fail with EIO, by path.
  var unreadable: [String: Set<Int>] = [:]
  /// Paths whose writes fail with EIO.
  var unwritable: Set<String> = []
  /// A description of each step, for failure messages and ordering assertions.
  private(set) var trace: [String] = []

  init() {}

  private init(names: [String: DirectoryEntry]) {
    self.names = names
    durableNames = names
  }

  /// Records a step and returns true if power fails during it.
  func step(_ operation: String) throws(FileSystemError) -> Bool {
    try rejectIfDown(operation)
    steps += 1
    trace.append(operation)
    if let fault = faults[steps] { throw fault }
    isDown = steps == crashStep
    return isDown
  }

  func rejectIfDown(_ operation: String) throws(FileSystemError) {
    if isDown { throw .io(path: operation, operation: "power", code: 0) }
  }

  func finish(_ crashes: Bool) throws(FileSystemError) {
    if crashes { throw .io(path: "", operation: "power", code: 0) }
  }

  // MARK: FileSystem

  func create(_ path: String) throws(FileSystemError) -> CrashableFile {
    let crashes = try step("create \(path)")
    guard names[path] == nil else { throw .exists(path: path) }
    let inode = Inode()
    change(DirectoryChange(directory: parent(path), removed: nil, added: (path, .file(inode))))
    try finish(crashes)
    return CrashableFile(self, inode, path)
  }

  func open(_ path: String) throws(FileSystemError) -> CrashableFile {
    try rejectIfDown("open \(path)")
    guard case .file(let inode) = names[path] else { throw .notFound(path: path) }
    return CrashableFile(self, inode, path)
  }

  func createDirectory(_ path: String) throws(FileSystemError) {
    let crashes = try step("mkdir \(path)")
    if names[path] == nil {
      change(DirectoryChange(directory: parent(path), removed: nil, added: (path, .directory)))
    }
    try finish(crashes)
  }

  func list(_ path: String) throws(FileSystemError) -> [String] {
    try rejectIfDown("list \(path)")
    let found = names.keys.filter { parent($0) == path }
    return found.map { String($0.dropFirst(path.isEmpty ? 0 : path.utf8.count + 1)) }
  }

  func rename(_ path: String, to target: String) throws(FileSystemError) {
    let crashes = try step("rename \(path) to \(target)")
    guard let node = names[path] else { throw .notFound(path: path) }
    change(DirectoryChange(directory: parent(path), removed: path, added: (target, node)))
    try finish(crashes)
  }

  func remove(_ path: String) throws(FileSystemError) {
    let crashes = try step("remove \(path)")
    guard names[path] != nil else { throw .notFound(path: path) }
    change(DirectoryChange(directory: parent(path), removed: path, added: nil))
    try finish(crashes)
  }

  func syncDirectory(_ path: String) throws(FileSystemError) {
    do {
      try finish(try step("sync directory \(path)"))
    } catch {
      for index in unsyncedNames.indices where !isDown && unsyncedNames[index].directory == path {
        unsyncedNames[index].isAbandoned = true
      }
      throw error
    }
    let kept = unsyncedNames.filter { $0.directory == path && !$0.isAbandoned }
    for change in kept { Self.apply(change, to: &durableNames) }
    unsyncedNames.removeAll { $0.directory == path && !$0.isAbandoned }
  }

  /// Truncates the file to half its size, so that a crash can expose a partly truncated file.
  func giveBackBlocks(of path: String) throws(FileSystemError) {
    guard case .file(let inode)? = names[path], inode.openCount == 0 else { return }
    let file = try open(path)
    try file.truncate(to: inode.content.count / 2)
    try file.sync()
  }

  func freeSpace() throws(FileSystemError) -> Int {
    try rejectIfDown("free space")
    return max(0, capacity - used)
  }

  var used: Int {
    names.values.reduce(0) { sum, node in
      guard case .file(let inode) = node else { return sum }
      return sum + inode.content.count
    }
  }

  // MARK: Crashes and corruption

  /// Returns a randomly chosen state that the disk could be in after a power failure.
  func afterCrash(_ random: inout SeededRandom) -> CrashableDisk { afterCrash(.seeded(0), &random) }

  /// Returns the disk after a power failure. `outcome` selects which unsynced changes survive.
  func afterCrash(_ outcome: CrashOutcome) -> CrashableDisk {
    var random = SeededRandom(seed: 0)
    if case .seeded(let seed) = outcome { random = SeededRandom(seed: seed) }
    return afterCrash(outcome, &random)
  }

  private func afterCrash(_ outcome: CrashOutcome, _ random: inout SeededRandom) -> CrashableDisk {
    var kept = durableNames
    for (index, change) in unsyncedNames.enumerated()
    where outcome.keepsName(index, of: unsyncedNames.count, &random) {
      Self.apply(change, to: &kept)
    }
    let missing = kept.keys.filter { !parent($0).isEmpty && kept[parent($0)] == nil }
    for path in missing { kept[path] = nil }
    // Sort the paths so that the result is deterministic for a seed.
    for path in kept.keys.sorted() {
      if case .file(let inode) = kept[path] {
        kept[path] = .file(inode.afterCrash(outcome, &random))
      }
    }
    return CrashableDisk(names: kept)
  }

  /// Simulates a restart without power loss: unsynced changes stay visible and stay unsynced.
  func restartProcess() {
    isDown = false
    crashStep = nil
  }

  /// Returns a copy of the disk with all current contents durable.
  func copy() -> CrashableDisk {
    CrashableDisk(
      names: names.mapValues { node in
        guard case .file(let inode) = node else { return node }
        return .file(Inode(inode.content))
      })
  }

  /// A hash of all paths and contents, used to deduplicate disk states within one process.
  var fingerprint: Int {
    var hasher = Hasher()
    for path in names.keys.sorted() {
      hasher.combine(path)
      bytes(path).withUnsafeBytes { hasher.combine(bytes: $0) }
    }
    return hasher.finalize()
  }

  func bytes(_ path: String) -> [UInt8] {
    guard case .file(let inode) = names[path] else { return [] }
    return inode.content
  }

  /// Replaces a file's content, durably.
  func setBytes(_ path: String, _ bytes: [UInt8]) {
    names[path] = .file(Inode(bytes))
    durableNames[path] = names[path]
  }

  func flip(_ path: String, bit: Int) {
    var content = bytes(path)
    content[bit / 8] ^= 1 << UInt8(bit % 8)
    setBytes(path, content)
  }

  /// Overwrites one sector with random bytes.
  func corrupt(_ path: String, sector: Int, seed: UInt64 = 1) {
    var random = SeededRandom(seed: seed)
    var content = bytes(path)
    for i in sector * 4096..<min(content.count, (sector + 1) * 4096) {
      content[i] = UInt8(truncatingIfNeeded: random.next())
    }
    setBytes(path, content)
  }

  private func change(_ change: DirectoryChange) {
    Self.apply(change, to: &names)
    unsyncedNames.append(change)
  }

  private static func apply(_ change: DirectoryChange, to names: inout [String: DirectoryEntry]) {
    if let removed = change.removed { names[removed] = nil }
    guard let (name, node) = change.added else { return }
    names[name] = node
    // Renaming a directory moves its contents too.
    guard case .directory = node, let removed = change.removed else { return }
    for path in names.keys where path.hasPrefix(removed + "/") {
      names[name + path.dropFirst(removed.count)] = names.removeValue(forKey: path)
    }
  }

  private func parent(_ path: String) -> String {
    path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ""
  }
}
