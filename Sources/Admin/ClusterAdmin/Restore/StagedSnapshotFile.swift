package import AdminSupport
internal import BinaryCodec
package import ClientProtocol
internal import ClusterBootstrap
internal import Glibc
package import KeyValueStore
internal import PosixStorage
package import RaftTypes
internal import SystemPackage
internal import WriteAheadLog

/// Stages a snapshot, and delivers it to its destination only once it is complete and verified. The
/// staging file is FILE.partial, or a temporary file if the destination is a stream.
package struct StagedSnapshotFile {
  /// A snapshot that was verified and delivered.
  package struct SavedSnapshot {
    package let descriptor: SnapshotDescriptor
    package let revision: Revision
    package let size: Int
  }

  package let destination: OutputDestination
  private let staging: String
  private let files: PosixFileSystem
  /// The staging file's name in `files`.
  private let name: String
  private let file: PosixFile
  /// The staging file's inode number. It is used to detect that another process, saving to the same
  /// destination, has replaced the staging file.
  private let inode: UInt64?
  private let monitor: any ProgressMonitor

  /// Creates an empty staging file, to be filled by calls to `write`.
  package init(
    _ destination: OutputDestination, monitor: any ProgressMonitor = NoOpProgressMonitor()
  )
    throws(CommandFailure)
  {
    try self.init(destination, monitor) { files, name in try files.create(name) }
  }

  /// Creates a staging file that contains a snapshot of `state`.
  package init(
    _ destination: OutputDestination, holding state: StoreView, _ descriptor: SnapshotDescriptor,
    monitor: any ProgressMonitor = NoOpProgressMonitor()
  ) throws(CommandFailure) {
    try self.init(destination, monitor) { files, name in
      var writer = try SnapshotWriter(files, descriptor, isAlone: true, name: name)
      for chunk in SnapshotEncoder(state) { try writer.append(chunk[...]) }
      _ = try writer.finish()
      return try files.open(name)
    }
  }

  private init(
    _ destination: OutputDestination, _ monitor: any ProgressMonitor,
    make: (PosixFileSystem, String) throws -> PosixFile
  ) throws(CommandFailure) {
    let path = FilePath((destination.path ?? Self.temporaryPath()) + ".partial")
    self.destination = destination
    self.monitor = monitor
    staging = try Paths.absolute(path.string)
    files = PosixFileSystem(root: FilePath(staging).removingLastComponent().string)
    name = path.lastComponent?.string ?? ""
    unlink(staging)
    do {
      file = try make(files, name)
    } catch {
      throw Self.failure(error, staging, destination)
    }
    inode = FileKind.inode(of: staging)
  }

  func write(_ bytes: Bytes, at offset: UInt64) throws(CommandFailure) {
    do throws(FileSystemError) {
      try file.write(bytes, at: Int(clamping: offset))
    } catch {
      throw Self.failure(error, staging, destination)
    }
  }

  /// Removes the staging file.
  package func cancel() {
    if isOwn { unlink(staging) }
  }

  /// Verifies and decodes the staged snapshot, then writes it durably to its destination.
  package func finish() throws(CommandFailure) -> SavedSnapshot {
    defer { cancel() }
    let verified = Result { () throws(CommandFailure) in try verify() }
    guard isOwn else {
      throw CommandFailure(
        "\(staging) was removed or replaced; check whether another kvctl snapshot save is "
          + "writing \(destination.name)")
    }
    let saved = try verified.get()
    guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
    if let path = destination.path { try rename(to: path) } else { try stream(saved.size) }
    return saved
  }

  private func verify() throws(CommandFailure) -> SavedSnapshot {
    let source: SnapshotSource
    do {
      source = try SnapshotSource(staging, monitor: monitor)
    } catch {
      throw CommandFailure("nothing was saved: \(error.message)")
    }
    do throws(LogError) {
      try source.check()
      return SavedSnapshot(
        descriptor: source.descriptor, revision: try source.load().revision, size: source.size)
    } catch {
      let reason = if case .damaged(let damage) = error { damage.finding } else { "\(error)" }
      throw CommandFailure(
        "nothing was saved, because the snapshot could not be restored: \(reason); retry "
          + "with a kvctl of the same version as the nodes")
    }
  }

  private func rename(to path: String) throws(CommandFailure) {
    do throws(FileSystemError) {
      try file.sync()
      try files.rename(name, to: FilePath(path).lastComponent?.string ?? "")
      try files.syncDirectory("")
    } catch {
      throw Self.failure(error, path, destination)
    }
  }

  private func stream(_ size: Int) throws(CommandFailure) {
    // Writing to the stream blocks forever if the receiving process stops reading. Unlink the
    // still-open staging file first, so that no file is left behind if a signal then kills this
    // process.
    cancel()
    monitor.stopPolling()
    for offset in stride(from: 0, to: size, by: Limits.copiedBytes) {
      let chunk: [UInt8]
      do throws(FileSystemError) {
        chunk = try file.read(Limits.copiedBytes, at: offset)
      } catch {
        throw CommandFailure("cannot read \(error); \(destination.name) is incomplete")
      }
      try destination.write(chunk)
    }
    try destination.sync()
  }

  private var isOwn: Bool { FileKind.inode(of: staging) == inode }

  private static func temporaryPath() -> String {
    let directory = getenv("TMPDIR").map { String(cString: $0) } ?? ""
    let suffix = String(UInt64.random(in: .min ... .max), radix: 16)
    return "\(directory.isEmpty ? "/tmp" : directory)/kvctl-snapshot-\(suffix)"
  }

  private static func failure(
    _ error: any Error, _ path: String, _ destination: OutputDestination
  ) -> CommandFailure {
    let cause =
      switch (error as? FileSystemError).map(LogError.file) ?? error as? LogError {
      case .diskFull, .file(.noSpace): Errno.noSpace.description
      case .file(.exhausted(let shortage, _)): "\(shortage); \(shortage.remedy)"
      case .file(.notFound): Errno.noSuchFileOrDirectory.description
      case .file(.io(_, _, let code)): Errno(rawValue: code).description
      case _: "\(error)"
      }
    let hint = destination.path == nil ? "; set TMPDIR to a directory with enough free space" : ""
    return CommandFailure("cannot write \(path): \(cause)\(hint)")
  }
}
