enum Limits {
  /// The queue capacity: about 8,000 lines of 130 bytes, which a healthy node logs in days and a
  /// failing one in minutes.
  static let queueBytes = 1 << 20
  /// PIPE_BUF. Writes up to this size are atomic, so lines from different processes do not
  /// interleave (pipe(7)).
  static let chunkBytes = 4096
  /// How long an exiting process waits for the log reader. A slow reader needs milliseconds, and a
  /// stalled one must not delay a restart.
  static let timeoutInMilliseconds = 1000
}
