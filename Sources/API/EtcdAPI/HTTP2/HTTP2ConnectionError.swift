/// A reason to close a connection, which the client receives in a GOAWAY frame.
struct HTTP2ConnectionError: Error, Equatable {
  var code = HTTP2ErrorCode.enhanceYourCalm
  let reason: String

  /// gRPC clients recognize this text and lengthen their keepalive interval.
  static let tooManyPings = Self(reason: "too_many_pings")
  static let tooManyResets = Self(reason: "too_many_resets")
  static let tooManyContinuations = Self(reason: "too_many_continuations")
  static let tooManyEmptyFrames = Self(reason: "too_many_empty_frames")
  static let tooManyUnreadFrames = Self(reason: "too_many_unread_frames")
  static let headersTooLarge = Self(reason: "headers_too_large")
}

/// RFC 9113, section 7.
enum HTTP2ErrorCode: UInt32 {
  case noError = 0
  case protocolError = 1
  case internalError = 2
  case refusedStream = 7
  case cancel = 8
  case enhanceYourCalm = 11
}
