/// Size and retry limits for file I/O.
enum Limits {
  /// The number of zero bytes written between syncs when preallocating a segment. A write-ahead log
  /// sync may queue behind one such chunk, or one per node if nodes share a disk, since they rotate
  /// segments together; 4 MiB delay it by 9 ms. Much smaller chunks make preallocation too slow on
  /// disks with slow syncs.
  static let zeroFillChunkSize = 1 << 20
  /// Bytes truncated per step before a file is removed. On a file system mounted with `discard`, a
  /// 4 KiB sync waits up to 36 ms while 400 MiB are freed at once, but at most 7 ms with 16 MiB
  /// steps, which take no longer overall.
  static let shrinkStep = 16 << 20

  /// The maximum number of attempts to lock the data directory. `DirectoryLock.holder(of:)` takes
  /// the lock for microseconds, so 50 attempts 2 ms apart cannot mistake that check for a running
  /// node.
  static let lockAttempts = 50
  static let lockRetryMicroseconds: UInt32 = 2000

  /// The maximum bytes read from a /proc file. Enough for 10,000 lines of /proc/locks at about 60
  /// bytes each.
  static let processFile = 1 << 20

  /// The file and memory alignment for O_DIRECT writes (open(2), NOTES), equal to the log's sector
  /// size. Disks with larger sectors fall back to buffered I/O.
  static let directAlignment = 4096

  /// The size of each file's O_DIRECT buffer. A larger batch of records takes several writes.
  static let directBufferSize = 1 << 20
}
