enum Limits {
  /// The maximum number of system pauses recorded: 100 per second for 15 minutes, or 1.6 MB.
  static let machinePauses = 100_000
  /// The maximum number of requests sent per event-loop iteration: about a millisecond of work.
  static let requestsPerIteration = 64
}
