/// The bounds of one HTTP/2 connection.
package enum HTTP2Limits {
  /// Maximum concurrent streams per connection. Kubernetes uses hundreds, and a proxy in front of
  /// it thousands.
  package static let streams = 10_000
  /// The HTTP/2 flow-control window sizes, per stream and per connection. Each must hold a complete
  /// request message.
  package static let streamWindow = 4 << 20
  package static let connectionWindow = 16 << 20
  /// The refill rate of the token bucket that limits a client's HTTP/2 pings. The bucket holds up
  /// to `pingBurst` tokens. Each call and each response also adds a token, because grpc-go pings
  /// after nearly every message to estimate bandwidth.
  package static let pingsPerSecond = 100
  package static let pingBurst = 2 * streams
  /// Maximum number of buffered outbound HTTP/2 frames that are exempt from flow control, such as
  /// headers.
  package static let controlFrames = 10 * streams
  /// The size and refill rate of the token bucket that limits a connection's stream resets. A
  /// client may cancel all of its calls ten times in a row.
  package static let resets = 10 * streams
  package static let resetsPerSecond = resets / 30
  /// Maximum size of a request's decoded headers, as for HTTP/1.
  package static let headerListBytes = 48 << 10
  /// Maximum CONTINUATION frames per header block. The largest valid block needs three.
  package static let continuationFrames = 5
  /// Maximum consecutive DATA frames that neither carry data nor end a stream.
  package static let emptyFrames = 16
  /// A connection's write ends with the frame that reaches this size, so its buffer stays within
  /// 256 KiB.
  package static let writeBytes = 236 << 10
}
