enum Limits {
  /// The maximum size of a value passed in an environment variable; Linux allows 128 KiB including
  /// the name. Larger values are available only on standard input.
  static let variableBytes = 120 << 10
  /// The interval between checks for signals and lease expiry while a command runs. It is a third
  /// of the 150 ms between SIGTERM and SIGKILL at the minimum lease TTL.
  static let commandPollInterval: Duration = .milliseconds(50)
  /// How long to wait after SIGKILL. Freeing tens of gigabytes takes seconds. A process that
  /// remains longer belongs to another user or is blocked in the kernel.
  static let killTimeout: Duration = .seconds(10)
}
