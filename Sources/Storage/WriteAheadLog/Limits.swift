internal import EntryFormat

/// Every bound of the log and of its files, with its reason.
enum Limits {
  /// A record stops taking further entries at this raw size: 1 MiB keeps small what one damaged
  /// sector destroys, and how long one record takes to decode. Larger groups would save nothing
  /// more.
  static let recordTarget = 1 << 20

  /// The longest body of a record before compression: one entry of the longest payload, and its
  /// header.
  static let rawRecord = EntryFormat.payloadLimit + EntryFormat.headerSize

  /// Batches from this size on are compressed; below it LZ4 saves less than the padding to a sector
  /// costs.
  static let compressionThreshold = 8 << 10

  /// A compressed block is kept when it saves at least one part in so many. For less, compressing
  /// takes more time than the disk saves.
  static let leastSaving = 4

  /// After a record that did not shrink, at most so many are stored without trying. To try one in
  /// 33 costs 3 % of trying all, and when values change to documents that shrink, no more than
  /// these are missed.
  static let mostUntried = 32

  /// Smallest segment that can hold its header and one small record.
  static let smallestSegment = 4 * OnDiskFormat.sectorSize

  /// Raw bytes of a snapshot chunk: large enough for LZ4 to reach its ratio, small enough that
  /// reader and writer stay in the processor's cache.
  static let snapshotChunk = 256 << 10

  /// Bytes of a snapshot that is being written which may wait for their sync: two or three
  /// milliseconds of the disk's time, so that a sync of the log behind them is not late.
  static let snapshotUnsynced = 1 << 20

  /// The same while the node is stopping and does nothing else: a tenth of a second of a slow
  /// disk's time.
  static let snapshotUnsyncedAlone = 16 << 20

  /// Bytes of the reserve file that are written at once: a disk is as fast with more.
  static let noiseRun = 1 << 20

  /// The same for each address, and for a file that has one line for each of 256 members.
  static let address = 300
  static let addressFile = 256 << 10

  /// Epochs that supersede a node, and that it has dismissed: a drill a week for twenty years. Each
  /// is a line of at most 60 bytes.
  static let supersessions = 16
  static let dismissedEpochs = 1024
  static let epochFile = 64 << 10

  /// Longest encoded snapshot descriptor: 256 members with two addresses of 300 bytes each, rounded
  /// up.
  static let snapshotHeader = 256 << 10
  /// Bytes of a founding file: a proposal for nine founders with long names takes under 8 KiB.
  static let foundingFile = 1 << 17
}
