package import AdminSupport
internal import Backups
internal import BinaryCodec
package import KeyValueStore
package import PosixStorage
package import RaftTypes
package import Replica
internal import SystemPackage
package import WriteAheadLog

/// A snapshot file anywhere on this machine, in the format of a node's own.
package struct SnapshotSource {
  package let path: String
  package let files: PosixFileSystem
  /// The file's name in `files`.
  package let name: String
  package let descriptor: SnapshotDescriptor
  /// Bytes of the file.
  package let size: Int
  private let monitor: any ProgressMonitor

  /// Opens it and reads its header. What cannot be opened, or is no snapshot, ends with the status
  /// of wrong usage; a snapshot whose header is damaged with that of a failure.
  package init(_ path: String, monitor: any ProgressMonitor = SilentMonitor())
    throws(CommandFailure)
  {
    self.monitor = monitor
    let absolute = FilePath(try Paths.absolute(path))
    self.path = path
    guard FileKind.of(absolute.string) != .directory else {
      throw CommandFailure("\(path) is a directory: specify a snapshot file in it", status: .usage)
    }
    let kind = FileKind.of(absolute.string)
    guard kind != .stream, kind != .nothing || path != "-" else {
      throw CommandFailure(
        "\(path) is not a regular file: save the snapshot to a file first", status: .usage)
    }
    name = absolute.lastComponent?.string ?? ""
    // The other files of a backup directory have a snapshot's frame.
    if let kind = BackupFile(name: name)?.kind, kind != .snapshot {
      throw CommandFailure(
        "\(path) is a backup's \(kind.rawValue) file, not a snapshot: check its directory with "
          + "kvctl restore", status: .usage)
    }
    files = PosixFileSystem(
      root: absolute.removingLastComponent().string, access: .readOnly)
    do throws(LogFault) {
      let reader = try SnapshotReader(files, path: name)
      descriptor = reader.descriptor
      size = reader.size
    } catch {
      try Self.rejectEtcdSnapshot(at: path)
      throw Self.failure(error, path)
    }
  }

  /// Throws instructions for importing the file if it is a snapshot of etcd.
  package static func rejectEtcdSnapshot(at path: String) throws(CommandFailure) {
    let absolute = FilePath(try Paths.absolute(path))
    guard FileKind.of(absolute.string) != .stream, let name = absolute.lastComponent?.string else {
      return
    }
    let files = PosixFileSystem(root: absolute.removingLastComponent().string, access: .readOnly)
    // It is a bbolt database, whose magic number follows the first page's header.
    guard (try? files.open(name).read(4, at: 16)) == [0xed, 0xda, 0x0c, 0xed] else { return }
    throw CommandFailure(
      "\(path) is a snapshot of etcd, not of Quoin. To import its keys, restore it with `etcdutl "
        + "snapshot restore`, start an etcd on the result, and run `kvctl import --from-etcd "
        + "HOST:2379`", status: .usage)
  }

  /// Checks every byte, those too that only stand in for others.
  package func check() throws(LogFault) { try SnapshotReader(files, path: name).verify() }

  /// Reads the state, checks it and every byte of it.
  package func load() throws(LogFault) -> Store {
    defer { monitor.clear() }
    var reader = try SnapshotReader(files, path: name)
    var decoder = SnapshotDecoder()
    var read: UInt64 = 0
    while let chunk = try reader.next() {
      do throws(SnapshotFault) {
        try decoder.consume(chunk[...])
      } catch {
        throw damaged(SnapshotLoading.Fault.content(error).sentence)
      }
      read += UInt64(chunk.count)
      monitor.update(share: nil, "read \(Figures.bytes(read)) of snapshot data")
    }
    do throws(SnapshotFault) {
      return try decoder.finish(stateHash: descriptor.stateHash)
    } catch {
      throw damaged(SnapshotLoading.Fault.content(error).sentence)
    }
  }

  private func damaged(_ finding: String) -> LogFault {
    .damaged(
      Damage(path: name, offset: 0, finding: finding, remedy: "use another copy of the snapshot"))
  }

  /// What went wrong with the file at `path`, for people.
  package static func failure(_ fault: LogFault, _ path: String) -> CommandFailure {
    switch fault {
    case .damaged(let damage) where damage.finding == "no snapshot begins here":
      CommandFailure("\(path) is not a snapshot file", status: .usage)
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
      CommandFailure("\(path): \(fault)", status: .usage)
    }
  }
}

extension SnapshotLoading.Fault {
  /// For people.
  package var sentence: String {
    switch self {
    case .file(let fault): "\(fault)"
    case .content(.hashMismatch(let expected, let actual)):
      "its state has the hash \(String(actual, radix: 16)) instead of "
        + "\(String(expected, radix: 16)), so it is corrupt"
    case .content(let fault): "its content is invalid: \(fault)"
    }
  }
}
