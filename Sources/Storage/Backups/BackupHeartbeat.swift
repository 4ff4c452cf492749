internal import BinaryCodec
internal import RaftTypes
internal import WriteAheadLog

/// A node's record that a state contains every write that was committed before a time. It tells an
/// idle cluster from backups that did not run.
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
  /// Nil if the file is gone or damaged, which only proves less.
  init?(_ file: BackupFile, in files: some FileSystem) {
    guard var reader = try? SnapshotReader(files, path: file.name), let chunk = try? reader.next()
    else { return nil }
    var body = ByteReader(chunk)
    guard let milliseconds = try? body.readUInt64() else { return nil }
    self.init(state: reader.descriptor, time: LogTime(milliseconds: milliseconds))
  }
}
