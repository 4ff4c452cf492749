internal import BinaryCodec
internal import RaftTypes
internal import WriteAheadLog

/// Records that `state` contains every write committed before `time`. Distinguishes an idle cluster
/// from backups that stopped running.
struct BackupHeartbeat {
  let state: SnapshotDescriptor
  let time: LogTime

  /// The file's body; `state` is its header.
  var body: [UInt8] {
    var bytes = ByteWriter(capacity: 8)
    bytes.write(time.milliseconds)
    return bytes.bytes
  }
}

extension BackupHeartbeat {
  /// Returns nil if the file is missing or corrupt. That is safe: it only shortens the period known
  /// to be complete.
  init?(_ file: BackupFile, in files: some FileSystem) {
    guard var reader = try? SnapshotReader(files, path: file.name), let chunk = try? reader.next()
    else { return nil }
    var body = ByteReader(chunk)
    guard let milliseconds = try? body.readUInt64() else { return nil }
    self.init(state: reader.descriptor, time: LogTime(milliseconds: milliseconds))
  }
}
