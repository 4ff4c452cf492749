/// Size and retry limits for file I/O.
enum Limits {
  /// The number of zero bytes written between syncs when preallocating a log segment. A sync of the
  /// write-ahead log may have to wait for one such chunk, or for one per node if nodes share a
  /// disk, because they preallocate at the same time. Larger chunks lengthen that wait: 4 MiB would
  /// take 9 ms. Much smaller chunks make preallocation too slow on disks with slow syncs.
  static let zeroFillChunkSize = 1 << 20
  /// A large file is truncated in steps of this many bytes before it is removed. On a file system
  /// mounted with `discard`, freeing 400 MiB at once delays a concurrent 4 KiB sync by up to 36 ms.
  /// Steps of 16 MiB cut that delay to at most 7 ms without making the removal slower.
  static let shrinkStep = 16 << 20

  /// If syncing one step of a background write (about 3 ms of data) takes longer than this,
  /// `SyncPacer` syncs less often.
  static let slowSync = Duration.milliseconds(10)
  /// The maximum steps of a background write between syncs. Even at 100 ms per sync, 16 steps of 1
  /// MiB are faster than `BackgroundThrottle` allows.
  static let stepsPerSync = 16

  /// The node warns below this many free inodes. It needs only about five at a time; the rest gives
  /// an operator time to react.
  static let freeInodeWarningThreshold = 100
  /// Free bytes that suffice for any single write or allocation: four log segments.
  static let ampleSpace = 256 << 20

  /// The maximum number of attempts to lock the data directory. An attempt can collide with
  /// `DirectoryLock.holder(of:)`, but that holds the lock only for microseconds. If 50 attempts 2
  /// ms apart all fail, another process really is using the directory.
  static let lockAttempts = 50
  static let lockRetryMicroseconds: UInt32 = 2000

  /// The maximum number of small files per directory that `DataDirectoryKeeper` caches, and the
  /// size limit of each: enough for keys, certificates, configuration and hundreds of address
  /// claims.
  static let maxCachedFiles = 1024
  static let maxCachedFileBytes = 64 << 10

  /// The maximum bytes read from a /proc file. Enough for 10,000 lines of /proc/locks at about 60
  /// bytes each.
  static let maxProcFileBytes = 1 << 20

  /// The file and memory alignment for O_DIRECT writes (open(2), NOTES), equal to the log's sector
  /// size. Disks with larger sectors fall back to buffered I/O.
  static let directAlignment = 4096

  /// The size of each file's O_DIRECT buffer. A larger batch of records takes several writes.
  static let directBufferSize = 1 << 20
}
