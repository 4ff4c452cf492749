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
  /// The client is reading too slowly. `since` is the server timer tick at which responses began to
  /// back up, and `consumedBytes` is the total number of bytes that the client had read by then.
  case lagging(since: UInt64, consumedBytes: Int)
}
