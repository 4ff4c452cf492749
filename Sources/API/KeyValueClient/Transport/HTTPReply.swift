/// A fully buffered HTTP response. Its body is at most `Limits.replyBytes` long.
package struct HTTPReply: Sendable {
  package var status: Int
  /// The `Retry-After` header in seconds, if it is numeric.
  package var retryAfter: Int?
  /// The ID of the responding node, from the `X-Node` header.
  var node: UInt64?
  /// If true, the connection must not be reused, although it may still look open.
  package var closesConnection = false
  package var body: [UInt8]

  package init(status: Int, retryAfter: Int? = nil, body: [UInt8]) {
    self.status = status
    self.retryAfter = retryAfter
    self.body = body
  }
}
