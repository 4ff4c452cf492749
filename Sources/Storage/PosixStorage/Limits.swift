/// Every bound of this module, with its reason.
enum Limits {
  /// Zeros are written and synced in runs of this size. The log's own sync waits for one run. Nodes
  /// with equal logs need a new segment at the same time, so on a shared disk it waits for one run
  /// of each: 9 ms for 4 MiB. Much smaller runs make a segment too slowly where each sync takes
  /// long.
  static let zeroRun = 1 << 20
  /// Bytes by which a file is cut at a time before it is removed. On a file system mounted with
  /// `discard`, a sync of 4 KiB waits up to 36 ms while 400 MiB are removed at once, and up to 7 ms
  /// in steps of 16 MiB, which take no longer in all.
  static let shrinkStep = 16 << 20

  /// Checking a lock holds it for microseconds; 50 tries, 2 ms apart, cannot mistake that for a
  /// node.
  static let lockAttempts = 50
  static let lockPause: UInt32 = 2000

  /// Bytes read of a file of /proc. A lock takes a line of some 60 bytes: ten thousand fit.
  static let processFile = 1 << 20

  /// Writes past the page cache are at multiples of this, in the file and in memory (open(2),
  /// NOTES). It is the log's sector. On disks with larger ones the page cache is used.
  static let directAlignment = 4096

  /// Memory from which an open file is written past the page cache: a larger group of records takes
  /// several writes.
  static let directRoom = 1 << 20
}
