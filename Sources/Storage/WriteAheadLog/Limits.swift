internal import EntryFormat

/// Size limits and thresholds of the log and its files.
enum Limits {
  /// The uncompressed size at which a record accepts no more entries. 1 MiB bounds the loss from
  /// one corrupt sector and the time to decode a record. Larger records would save nothing more.
  static let recordTarget = 1 << 20

  /// The longest body of a record before compression: one entry of the longest payload, and its
  /// header.
  static let rawRecord = EntryFormat.payloadLimit + EntryFormat.headerSize

  /// Batches from this size on are compressed; below it LZ4 saves less than the padding to a sector
  /// costs.
  static let compressionThreshold = 8 << 10

  /// A compressed block is kept only if it saves at least 1/n of the size. Below that, compression
  /// costs more time than it saves in disk I/O.
  static let minSavingDivisor = 4

  /// The maximum number of records stored without attempting compression after an incompressible
  /// one. Trying one in 33 costs 3 % of trying all, and at most this many are missed when the data
  /// becomes compressible.
  static let maxCompressionSkips = 32

  /// Smallest segment that can hold its header and one small record.
  static let minSegmentSize = 4 * OnDiskFormat.sectorSize

  /// Raw bytes of a snapshot chunk: large enough for LZ4 to reach its ratio, small enough that
  /// reader and writer stay in the processor's cache.
  static let snapshotChunk = 256 << 10

  /// The maximum unsynced bytes while writing a snapshot: 2 to 3 ms of disk time, so that a log
  /// sync queued after them is not delayed.
  static let snapshotUnsynced = 1 << 20

  /// The maximum unsynced snapshot bytes during shutdown, when there is no competing I/O: about 100
  /// ms on a slow disk.
  static let snapshotUnsyncedAtShutdown = 16 << 20

  /// Bytes per write when filling the reserve file. Larger writes are no faster.
  static let reserveWriteSize = 1 << 20

  /// The maximum size in bytes of one address, and of the addresses file with a line for each of
  /// 256 members.
  static let address = 300
  static let addressFile = 256 << 10

  /// Limits for the epochs file: superseding epochs, dismissed epochs (a weekly recovery drill for
  /// twenty years) and file size. Each epoch takes a line of at most 60 bytes.
  static let supersessions = 16
  static let dismissedEpochs = 1024
  static let epochFile = 64 << 10

  /// Longest encoded snapshot descriptor: 256 members with two addresses of 300 bytes each, rounded
  /// up.
  static let snapshotHeader = 256 << 10
  /// The maximum size of the cluster bootstrap file. A proposal for nine founding members with long
  /// names takes under 8 KiB.
  static let foundingFile = 1 << 17
}
