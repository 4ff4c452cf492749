enum Limits {
  /// Maximum bytes of queued log output: about 8,000 lines of 130 bytes. A healthy node takes days
  /// to log that much, and a failing node minutes.
  static let queueBytes = 1 << 20
  /// Maximum bytes per write(2), equal to PIPE_BUF. Pipe writes up to this size are atomic, so
  /// lines from different processes do not interleave (pipe(7)).
  static let chunkBytes = 4096
  /// How long an exiting process waits for its queued log output to be consumed. Even a slow
  /// consumer needs only milliseconds, and a stalled one must not delay a restart.
  static let exitFlushTimeoutMilliseconds = 1000
  /// How long one write may take before the output counts as blocked.
  static let blockedWriteThreshold = Duration.seconds(3)
}
