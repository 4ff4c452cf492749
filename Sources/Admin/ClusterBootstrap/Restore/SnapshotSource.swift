package import AdminSupport
internal import Backups
internal import BinaryCodec
internal import Epochs
package import KeyValueStore
package import PosixStorage
package import RaftTypes
internal import Replica
internal import SystemPackage
package import WriteAheadLog

/// A snapshot file at any local path, in the same format as a node's snapshots.
package struct SnapshotSource {
  package let path: String
  package let files: PosixFileSystem
  /// The file's name in `files`.
  package let name: String
  package let descriptor: SnapshotDescriptor
  /// The file's size in bytes.
  package let size: Int
  private let monitor: any ProgressMonitor

  /// Opens the file and reads its header. The error has exit status `usage` if the file is
  /// unreadable or is not a snapshot, and exit status `failed` if the header is corrupt.
  package init(_ path: String, monitor: any ProgressMonitor = NoOpProgressMonitor())
    throws(CommandFailure)
  {
    self.monitor = monitor
    let absolute = FilePath(try Paths.absolute(path))
    self.path = path
    guard FileKind.of(absolute.string) != .directory else {
      throw CommandFailure("\(path) is a directory: specify a snapshot file in it", status: .usage)
    }
    let kind = FileKind.of(absolute.string)
    guard kind != .stream, kind != .missing || path != "-" else {
      throw CommandFailure(
        "\(path) is not a regular file: save the snapshot to a file first", status: .usage)
    }
    name = absolute.lastComponent?.string ?? ""
    // Other backup files use the same framing as snapshots, so reject them by name.
    if let kind = BackupFile(name: name)?.kind, kind != .snapshot {
      throw CommandFailure(
        "\(path) is a backup's \(kind.rawValue) file, not a snapshot: check its directory with "
          + "kvctl restore", status: .usage)
    }
    files = PosixFileSystem(
      root: absolute.removingLastComponent().string, access: .readOnly)
    do throws(LogError) {
      let reader = try SnapshotReader(files, path: name)
      descriptor = reader.descriptor
      size = reader.size
    } catch {
      try Self.rejectEtcdSnapshot(at: path)
      throw Self.failure(error, path)
    }
  }

  /// If the file is an etcd snapshot, throws an error that explains how to import it.
  package static func rejectEtcdSnapshot(at path: String) throws(CommandFailure) {
    let absolute = FilePath(try Paths.absolute(path))
    guard FileKind.of(absolute.string) != .stream, let name = absolute.lastComponent?.string else {
      return
    }
    let files = PosixFileSystem(root: absolute.removingLastComponent().string, access: .readOnly)
    // An etcd snapshot is a bbolt database, whose magic number follows the first page's header.
    guard (try? files.open(name).read(4, at: 16)) == [0xed, 0xda, 0x0c, 0xed] else { return }
    throw CommandFailure(
      "\(path) is a snapshot of etcd, not of Quoin. To import its keys, restore it with `etcdutl "
        + "snapshot restore`, start an etcd on the result, and run `kvctl import --from-etcd "
        + "HOST:2379`", status: .usage)
  }

  /// Verifies every byte of the file, including redundant data.
  package func check() throws(LogError) { try SnapshotReader(files, path: name).verify() }

  /// Loads the store, verifying the checksums and the state hash.
  package func load() throws(LogError) -> Store {
    defer { monitor.clear() }
    var reader = try SnapshotReader(files, path: name)
    var decoder = SnapshotDecoder()
    var read: UInt64 = 0
    while let chunk = try reader.next() {
      do throws(SnapshotError) {
        try decoder.consume(chunk[...])
      } catch {
        throw unusable(.content(error))
      }
      read += UInt64(chunk.count)
      monitor.update(share: nil, "read \(NumberFormat.bytes(read)) of snapshot data")
    }
    do throws(SnapshotError) {
      return try decoder.finish(stateHash: descriptor.stateHash)
    } catch {
      throw unusable(.content(error))
    }
  }

  private func unusable(_ error: SnapshotLoader.LoadError) -> LogError {
    if let newer = error.newerFormat { return .damaged(newer.report(path: name)) }
    return .damaged(
      CorruptionReport(
        path: name, offset: 0, finding: error.message, remedy: "use another copy of the snapshot"))
  }

  /// Converts an error reading the snapshot at `path` into a user-facing failure.
  package static func failure(_ error: LogError, _ path: String) -> CommandFailure {
    switch error {
    case .damaged(let damage) where damage.finding == "no snapshot begins here":
      CommandFailure("\(path) is not a snapshot file", status: .usage)
    case .damaged(let damage) where damage.isNewerFormat:
      CommandFailure("\(path): \(damage.finding); \(damage.remedy)", status: .usage)
    case .damaged(let damage):
      CommandFailure(
        "\(path) is corrupt at byte \(damage.offset): \(damage.finding); use another copy of "
          + "it, or save a new one"
      )
    case .unsupportedVersion(_, let found, let supported):
      CommandFailure(
        "\(path) has format version \(found), but this binary supports \(supported): run the "
          + "version that wrote it", status: .usage)
    case .file(.notFound): CommandFailure("\(path) does not exist", status: .usage)
    case .file, .poisoned, .diskFull, .foreign, .alreadyFormatted:
      CommandFailure("\(path): \(error)", status: .usage)
    }
  }
}
