/// An error in HTTP message framing. The start of the next request cannot be determined afterward,
/// so the connection gets one more response and is closed.
enum FramingError: Error {
  /// A violation of RFC 9112, with a description.
  case malformed(String)
  /// The request head exceeds the size or field count limit.
  case headTooLarge
  /// A transfer coding other than a single `chunked` (RFC 9112, section 6.1).
  case unsupportedTransferCoding
}
