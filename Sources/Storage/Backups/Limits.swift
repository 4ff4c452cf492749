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
  /// The directory is audited with every timed write, but not with every one of a burst.
  package static let auditSeconds: UInt64 = 5
  /// Files whose headers one audit reads, some 20 ms: a busy day's chain takes 90 seconds.
  static let probedFiles = 1000
  /// Bytes that one audit reads in full, on average: 70 GB a day.
  static let scrubbedBytes = 8 << 20
  /// A node that has not caught up with a quorum for so long reports that its backups fail. An
  /// election takes far less.
  package static let unconfirmedSeconds = 30
  /// What a stopping node spends on its last files and their copy; systemd waits 15 seconds.
  package static let stopSeconds = 10
  /// Bytes of one file's entries that are read at most: far more than one turn adds to `logBytes`.
  static let readBytes = 1 << 30
}
