/// Timing and size limits for backups.
package enum Limits {
  /// The number of recent terms whose first entry is kept, to detect a rollback even if the backup
  /// directory becomes available long after startup.
  static let rememberedTerms = 256
  /// The maximum time in seconds that log entries are buffered before being written to a backup
  /// file; reaching `logBytes` triggers the write sooner. A busy cluster thus writes 8,640 files a
  /// day, and its backup lags by up to ten seconds.
  package static let logSeconds = 10
  package static let logBytes = 8 << 20
  /// The maximum number of batches of log entries that may wait for a slow backup disk, about 128
  /// MiB in total. Further batches are dropped.
  package static let maxQueuedBatches = 16
  /// How many seconds a job of the log queue may take before the directory counts as hung.
  static let hungSeconds = 20
  /// The inodes that backups leave free on the data's disk: far more than a node has files.
  static let reservedInodes = 256
  /// The minimum delay before retrying a failed snapshot, which may fill the disk on every attempt.
  static let retrySeconds: UInt64 = 60
  /// The minimum interval in seconds between backup verifications. Shorter than `logSeconds`, so
  /// that each periodic backup triggers a verification, while a burst of backups does not trigger
  /// one per file.
  package static let verificationIntervalSeconds: UInt64 = 5
  /// The maximum number of backup files checked per verification pass. Reading their headers takes
  /// about 20 ms, and a busy day's files are covered in 90 seconds.
  static let filesPerVerification = 1000
  /// The average number of backup bytes read and checksummed per verification pass, which adds up
  /// to 70 GB a day.
  static let bytesPerVerification = 8 << 20
  /// If a node cannot confirm with a quorum that its state is current for this many seconds, it
  /// reports its backups as failing. An ordinary election is far too short to trigger this.
  package static let unconfirmedSeconds = 30
  /// The timeout in seconds of one such confirmation, which spans an ordinary election.
  package static let confirmSeconds: UInt64 = 5
  /// The maximum time in seconds for writing and copying the last backup files at shutdown. Must
  /// stay below systemd's 15-second stop timeout.
  package static let stopSeconds = 10
  /// The maximum number of uncompressed bytes read from one backup log file. Valid files are far
  /// smaller: they hold at most `logBytes` plus the entries applied in one event-loop iteration.
  static let readBytes = 1 << 30
  /// How many seconds a time-based revision that an operator has raised may be ahead of this node's
  /// clock. A revision further ahead is taken to be imported from another store.
  static let clockSkewSeconds: UInt64 = 60
}
