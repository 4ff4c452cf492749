/// What kvctl reads or keeps at most.
enum Limits {
  /// Bytes of a value or a transaction read from a file: what one entry of the log can hold
  /// (EntryFormat.payloadLimit); the server's own, lower limits answer for themselves.
  static let inputBytes = 16 << 20
  /// Pauses of processors that a benchmark remembers: a hundred a second for a quarter of an hour,
  /// 1.6 MB.
  static let machinePauses = 100_000
  /// Requests that one event loop of a benchmark sends in one go: a millisecond of work.
  static let requestsOfTurn = 64
  /// Bytes of a value that a command is told through its environment; Linux takes 128 KiB with the
  /// name. Longer ones it reads from its standard input.
  static let variableBytes = 120 << 10
  /// How often signals and the lease are checked while a command runs: a third of the time between
  /// SIGTERM and SIGKILL under the shortest lease.
  static let commandPollInterval: Duration = .milliseconds(50)
  /// How long to wait after SIGKILL. Freeing tens of gigabytes takes seconds; what is left then is
  /// another user's, or blocked in the kernel.
  static let killTimeout: Duration = .seconds(10)
  /// Seconds for which the certificate that kvctl issues to itself is valid, and for which it is
  /// used for new connections. The difference allows for nodes whose clocks are ahead.
  static let certificateLifetime: Double = 3600
  static let certificateReuse: Double = 60
}
