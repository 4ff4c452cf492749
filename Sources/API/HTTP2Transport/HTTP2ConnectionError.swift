/// A reason to close a connection, which the client receives in a GOAWAY frame.
package struct HTTP2ConnectionError: Error, Equatable {
  package var code = HTTP2ErrorCode.enhanceYourCalm
  package let reason: String

  /// gRPC clients recognize this text and lengthen their keepalive interval.
  package static let tooManyPings = Self(reason: "too_many_pings")
  package static let tooManyResets = Self(reason: "too_many_resets")
  package static let tooManyContinuations = Self(reason: "too_many_continuations")
  package static let tooManyEmptyFrames = Self(reason: "too_many_empty_frames")
  package static let tooManyUnreadFrames = Self(reason: "too_many_unread_frames")
  package static let headersTooLarge = Self(reason: "headers_too_large")
}

/// RFC 9113, section 7.
package enum HTTP2ErrorCode: UInt32 {
  case noError = 0
  case protocolError = 1
  case internalError = 2
  case refusedStream = 7
  case cancel = 8
  case enhanceYourCalm = 11
}
