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

  /// A background write takes longer steps if a sync of one step, about 3 ms of data, takes longer
  /// than this.
  static let slowSync = Duration.milliseconds(10)
  /// The most steps per sync. At 100 ms a sync, steps of 1 MiB then outpace `BackgroundThrottle`.
  static let stepsPerSync = 16

  /// A node needs about five new files at a time. The rest is time for an operator to react.
  static let fewInodes = 100
  /// Free bytes that suffice for any single write or allocation: four log segments.
  static let ampleSpace = 256 << 20

  /// The maximum number of attempts to lock the data directory. An attempt can collide with
  /// `DirectoryLock.holder(of:)`, but that holds the lock only for microseconds. If 50 attempts 2
  /// ms apart all fail, another process really is using the directory.
  static let lockAttempts = 50
  static let lockRetryMicroseconds: UInt32 = 2000

  /// The files of a directory that a node keeps in memory, and the size of the largest: enough for
  /// keys, certificates, configuration and the claims of hundreds of addresses.
  static let rememberedFiles = 1024
  static let rememberedBytes = 64 << 10

  /// The maximum bytes read from a /proc file. Enough for 10,000 lines of /proc/locks at about 60
  /// bytes each.
  static let processFile = 1 << 20

  /// The file and memory alignment for O_DIRECT writes (open(2), NOTES), equal to the log's sector
  /// size. Disks with larger sectors fall back to buffered I/O.
  static let directAlignment = 4096

  /// The size of each file's O_DIRECT buffer. A larger batch of records takes several writes.
  static let directBufferSize = 1 << 20
}
