/// Limits how often one message is logged, so that a failure that recurs cannot fill the disk or
/// bury other messages.
struct RepeatedLogFilter {
  private struct MessageCount {
    let since: ContinuousClock.Instant
    var count = 1
  }

  private static let window = Duration.seconds(60)
  private static let perWindow = 10
  /// The maximum number of distinct messages tracked at a time. Additional messages are not
  /// rate-limited.
  private static let capacity = 1000

  private var entries: [String: MessageCount] = [:]

  /// Decides whether to log `message`.
  /// - Returns: nil if the message should be dropped. Otherwise, the number of times that it was
  ///   dropped since it was last logged.
  mutating func admit(_ message: String, at now: ContinuousClock.Instant) -> Int? {
    if var entry = entries[message], now - entry.since < Self.window {
      entry.count += 1
      entries[message] = entry
      return entry.count <= Self.perWindow ? 0 : nil
    }
    let previous = entries.removeValue(forKey: message)
    if entries.count >= Self.capacity {
      entries = entries.filter { now - $0.value.since < Self.window }
    }
    if entries.count < Self.capacity { entries[message] = MessageCount(since: now) }
    return max(0, (previous?.count ?? 0) - Self.perWindow)
  }
}
