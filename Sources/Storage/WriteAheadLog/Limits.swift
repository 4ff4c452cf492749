internal import EntryFormat

/// Size limits and thresholds of the log and its files.
enum Limits {
  /// The uncompressed size at which a log record accepts no more entries. A corrupt sector
  /// invalidates its whole record, so 1 MiB limits that loss, as well as the time to decode a
  /// record. Larger records would be no more efficient.
  static let targetRecordBytes = 1 << 20

  /// The maximum uncompressed size of a record body in bytes: one entry with the largest allowed
  /// payload, plus the entry's header.
  static let maxRawRecordBytes = EntryFormat.payloadLimit + EntryFormat.headerSize

  /// Record bodies smaller than this many bytes are not compressed. Records are padded to a full
  /// sector, which would cancel out the savings.
  static let compressionThreshold = 8 << 10

  /// A compressed block is kept only if it saves at least `size / minSavingDivisor` bytes. For
  /// smaller savings, compression costs more time than it saves in disk I/O.
  static let minSavingDivisor = 4

  /// The maximum number of consecutive records for which compression is skipped after
  /// incompressible data. Trying one record in 33 takes 3 % of the CPU time of trying all, and at
  /// most 32 records stay uncompressed once the data becomes compressible again.
  static let maxCompressionSkips = 32

  /// The bytes per read of a segment: few enough to be verified while they are in the CPU cache.
  static let segmentReadBytes = 256 << 10

  /// How often an inspection rereads a record that looks corrupt. On a running node, a record can
  /// go from absent to torn to synced.
  static let inspectionRereads = 3

  /// The minimum segment size in bytes: enough for the segment header and one small record.
  static let minSegmentSize = 4 * OnDiskFormat.sectorSize

  /// The maximum uncompressed size of a snapshot chunk in bytes: large enough for LZ4 to compress
  /// well, and small enough to fit in the CPU cache.
  static let snapshotChunk = 256 << 10

  /// The maximum unsynced bytes while writing a snapshot: 2 to 3 ms of disk time, so that a log
  /// sync queued after them is not delayed.
  static let maxUnsyncedSnapshotBytes = 1 << 20

  /// The maximum unsynced snapshot bytes during shutdown, when there is no competing I/O: about 100
  /// ms on a slow disk.
  static let snapshotUnsyncedAtShutdown = 16 << 20

  /// The maximum unsynced bytes of a snapshot that is being received. One sync of gigabytes at the
  /// end would make the disk look hung. Smaller steps would slow the transfer.
  static let maxUnsyncedReceivedSnapshotBytes = 16 << 20

  /// The bytes per write when creating the reserve file, which sets aside disk space for use when
  /// the disk is full. Larger writes are no faster.
  static let reserveWriteSize = 1 << 20

  /// The bytes per read and write when a lost file is copied. Larger ones are no faster.
  static let rewriteChunk = 1 << 20

  /// The maximum length in bytes of one member address in the `addresses` file.
  static let address = 300
  /// The maximum size in bytes of the `addresses` file: enough for 256 members.
  static let addressFile = 256 << 10

  /// The maximum number of recovery epochs (cluster generations created by disaster recovery) that
  /// the `epochs` file lists as newer than this node's own.
  static let supersessions = 16
  /// The maximum number of recovery epochs that an operator can tell a node to ignore: enough for a
  /// weekly recovery drill for twenty years.
  static let dismissedEpochs = 1024
  /// The maximum size in bytes of the `epochs` file. Each recovery epoch takes a line of at most 60
  /// bytes.
  static let epochFile = 64 << 10

  /// The maximum size in bytes of an encoded snapshot descriptor: enough for 256 members with two
  /// 300-byte addresses each.
  static let snapshotHeader = 256 << 10
  /// The maximum size in bytes of the cluster bootstrap file. A proposed initial membership of nine
  /// nodes with long names takes under 8 KiB.
  static let foundingFile = 1 << 17
}
