/// Timing and size limits for backups.
package enum Limits {
  /// A log file is written after this many seconds or `logBytes` of entries. A busy cluster writes
  /// 8,640 files a day, and the last ten seconds are not yet backed up.
  package static let logSeconds = 10
  package static let logBytes = 8 << 20
  /// The maximum entry batches queued for a slow disk, about 128 MiB. Further batches are dropped.
  package static let waitingLogs = 16
  /// The minimum delay before retrying a failed snapshot, which may fill the disk on every attempt.
  static let retrySeconds: UInt64 = 60
  /// The minimum interval between backup verifications: one runs with every periodic write, but not
  /// with every write of a burst.
  package static let auditSeconds: UInt64 = 5
  /// File headers read per verification, in about 20 ms. Checking a busy day's files takes 90
  /// seconds.
  static let probedFiles = 1000
  /// The average bytes fully read per verification: 70 GB a day.
  static let scrubbedBytes = 8 << 20
  /// A node that has not caught up with a quorum for this long reports its backups as failing.
  /// Elections take far less time.
  package static let unconfirmedSeconds = 30
  /// The time allowed at shutdown for writing and copying the final files. systemd waits 15
  /// seconds.
  package static let stopSeconds = 10
  /// The maximum uncompressed size read from one log file: far more than `logBytes` plus one
  /// event-loop iteration's entries.
  static let readBytes = 1 << 30
}
