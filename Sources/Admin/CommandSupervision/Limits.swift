enum Limits {
  /// Bytes of a value that a command is told through its environment; Linux takes 128 KiB with the
  /// name. Longer ones it reads from its standard input.
  static let variableBytes = 120 << 10
  /// How often signals and the lease are checked while a command runs: a third of the time between
  /// SIGTERM and SIGKILL under the shortest lease.
  static let commandPollInterval: Duration = .milliseconds(50)
  /// How long to wait after SIGKILL. Freeing tens of gigabytes takes seconds; what is left then is
  /// another user's, or blocked in the kernel.
  static let killTimeout: Duration = .seconds(10)
}
