/// The state of the sending side of an HTTP connection.
enum ConnectionOutputState {
  /// More responses may follow.
  case open
  /// The final response is buffered or has been written.
  case closing
  /// The sending side is closed. Input is discarded until the client closes too.
  case closed
}

/// Whether the client keeps up with reading its responses.
enum BackpressureState {
  case writable
  /// Responses have been backed up since the given tick, at which the client had consumed
  /// `consumedBytes` in total.
  case lagging(since: UInt64, consumedBytes: Int)
}
