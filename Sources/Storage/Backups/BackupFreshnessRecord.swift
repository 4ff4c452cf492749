internal import BinaryCodec
internal import RaftTypes
internal import WriteAheadLog

/// A record in the backup directory stating that the backed-up `state` contains every write
/// committed before `time`. It shows whether a backup has no recent entries because the cluster was
/// idle or because backups stopped running.
struct BackupFreshnessRecord {
  let state: SnapshotDescriptor
  let time: LogTime
  /// The second in which the record was written, as far as its name and content show.
  var second: UInt64 { max(createdAt, time.milliseconds / 1000) }
  var createdAt: UInt64 = 0

  /// The encoded `time`, which is the heartbeat file's payload. `state` is stored in the file
  /// header.
  var body: [UInt8] {
    var bytes = ByteWriter(capacity: 8)
    bytes.write(time.milliseconds)
    return bytes.bytes
  }
}

extension BackupFreshnessRecord {
  /// Reads a heartbeat file, or returns nil if it is missing or corrupt. Ignoring a heartbeat is
  /// safe: a restore then only underestimates how up to date the backup is.
  init?(_ file: BackupFile, in files: some FileSystem) {
    guard var reader = try? SnapshotReader(files, path: file.name), let chunk = try? reader.next()
    else { return nil }
    var body = ByteReader(chunk)
    guard let milliseconds = try? body.readUInt64() else { return nil }
    let time = LogTime(milliseconds: milliseconds)
    self.init(state: reader.descriptor, time: time, createdAt: file.createdAt)
  }
}
