/// The bounds of backups.
package enum Limits {
  /// Entries are written when so many seconds have passed, or so many bytes have come together: a
  /// busy cluster makes 8,640 files a day, and the newest ten seconds are in none.
  package static let logSeconds = 10
  package static let logBytes = 8 << 20
  /// Groups of entries that may wait for a slow disk, some 128 MiB. What comes then is given up.
  package static let waitingLogs = 16
  /// A snapshot that failed is not tried again sooner: it may fill the disk each time.
  static let retrySeconds: UInt64 = 60
  /// Bytes of one file's entries that are read at most: far more than one turn adds to `logBytes`.
  static let readBytes = 1 << 30
}
