/// Why a client's bytes cannot be divided into requests. Nobody knows where the next request begins
/// after such a place, so the connection gets one more answer and is closed.
enum FramingFault: Error {
  /// Which rule of RFC 9112 was broken.
  case malformed(String)
  /// The head is longer, or has more fields, than the limits grant.
  case overflow
  /// A coding of the body that is not spoken here (RFC 9112, section 6.1).
  case coding
}
