enum Limits {
  /// Pauses of processors that are remembered: a hundred a second for a quarter of an hour, 1.6 MB.
  static let machinePauses = 100_000
  /// Requests that one event loop sends in one go: a millisecond of work.
  static let requestsOfTurn = 64
}
