import BinaryCodec
import Glibc
import NIOConcurrencyHelpers
import PosixStorage
import RaftTypes
import WriteAheadLog

/// A real temporary directory that can simulate a full disk or failing syncs.
final class FaultInjectingFileSystem: FileSystem, Sendable {
  let files: PosixFileSystem
  let root: String
  private let full = NIOLockedValueBox(false)
  private let broken = NIOLockedValueBox(false)

  var isFull: Bool {
    get { full.withLockedValue { $0 } }
    set { full.withLockedValue { $0 = newValue } }
  }

  var failsSync: Bool {
    get { broken.withLockedValue { $0 } }
    set { broken.withLockedValue { $0 = newValue } }
  }

  /// A single-node membership for snapshot descriptors.
  static let membership = Membership(voters: [
    Member(
      id: NodeID(1), incarnation: DiskIncarnation(42), peerAddress: "127.0.0.1:1",
      clientAddress: "127.0.0.1:2")
  ])

  struct SetupError: Error { let code: Int32 }

  init() throws {
    var template = Array("/tmp/quoin-runtime-XXXXXX".utf8CString)
    guard let made = mkdtemp(&template) else { throw SetupError(code: errno) }
    root = String(cString: made)
    files = PosixFileSystem(root: root)
  }

  /// Formats the directory and opens its empty log.
  func newLog(_ options: LogOptions) throws -> WriteAheadLog<FaultInjectingFileSystem> {
    let identity = DiskIdentity(
      cluster: ClusterID(1, epoch: 1), node: NodeID(1), incarnation: DiskIncarnation(1))
    try WriteAheadLog.format(self, identity, genesis: nil, options)
    guard
      case .opened(let log, _) = try WriteAheadLog.open(
        self, options, renewal: DiskIncarnation(0xEE))
    else { throw SetupError(code: 0) }
    return log
  }

  deinit {
    for directory in ["wal", "snapshots", ""] {
      for name in (try? files.list(directory)) ?? [] { unlink("\(root)/\(directory)/\(name)") }
      rmdir("\(root)/\(directory)")
    }
  }

  final class File: StoredFile {
    let file: PosixFileSystem.File
    let disk: FaultInjectingFileSystem
    let path: String

    init(_ file: PosixFileSystem.File, _ disk: FaultInjectingFileSystem, _ path: String) {
      self.file = file
      self.disk = disk
      self.path = path
    }

    func size() throws(FileSystemError) -> Int { try file.size() }
    func read(_ count: Int, at offset: Int) throws(FileSystemError) -> [UInt8] {
      try file.read(count, at: offset)
    }
    func write(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
      try file.write(bytes, at: offset)
    }
    func writeThrough(_ bytes: Bytes, at offset: Int) throws(FileSystemError) {
      try file.writeThrough(bytes, at: offset)
    }
    func allocate(_ size: Int, rest: (Int) -> Void) throws(FileSystemError) {
      try disk.requireSpace(path)
      try file.allocate(size, rest: rest)
    }
    func truncate(to size: Int) throws(FileSystemError) { try file.truncate(to: size) }
    func sync() throws(FileSystemError) {
      if disk.failsSync { throw .io(path: path, operation: "fdatasync", code: EIO) }
      try file.sync()
    }
  }

  private func requireSpace(_ path: String) throws(FileSystemError) {
    if isFull { throw .noSpace(path: path) }
  }

  func create(_ path: String) throws(FileSystemError) -> File {
    try requireSpace(path)
    return File(try files.create(path), self, path)
  }
  func open(_ path: String) throws(FileSystemError) -> File {
    File(try files.open(path), self, path)
  }
  func createDirectory(_ path: String) throws(FileSystemError) { try files.createDirectory(path) }
  func list(_ path: String) throws(FileSystemError) -> [String] { try files.list(path) }
  func rename(_ path: String, to target: String) throws(FileSystemError) {
    try files.rename(path, to: target)
  }
  func remove(_ path: String) throws(FileSystemError) { try files.remove(path) }
  func giveBackBlocks(of path: String) throws(FileSystemError) {
    try files.giveBackBlocks(of: path)
  }
  func syncDirectory(_ path: String) throws(FileSystemError) { try files.syncDirectory(path) }
  func freeSpace() throws(FileSystemError) -> Int { isFull ? 0 : try files.freeSpace() }
}
