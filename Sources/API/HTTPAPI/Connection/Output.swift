/// Where the connection stands with what it sends.
enum Output {
  /// More answers may follow.
  case open
  /// The last answer stands in the buffer, or was written.
  case closing
  /// Its sending side is closed. What the client still sends is thrown away until it closes, too.
  case closed
}

/// Whether the client takes its answers.
enum Pace {
  case steady
  /// Some of them have waited here since that tick, when it had taken so many bytes of all.
  case lagging(since: UInt64, taken: Int)
}
