internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// An HTTP response under construction. It starts as a plain 200 response. A renderer then writes a
/// JSON document or sets a raw body, and changes the status and headers as needed.
struct Response {
  var head: ResponseHead
  /// The JSON body. Ignored if `body(_:_:)` has set a raw one.
  var json = JSONWriter(capacity: 4096)
  private(set) var bytes: Bytes?

  /// The JSON buffer is not reused after a body larger than this.
  private static let retainedCapacity = 256 << 10

  init(_ header: ReplyHeader) { head = ResponseHead(header: header) }

  /// Prepares for the next response, reusing the buffers.
  mutating func reset(_ header: ReplyHeader) {
    head = ResponseHead(header: header)
    bytes = nil
    json.removeAll()
  }

  /// Frees large buffers after the response has been written.
  mutating func releaseBuffers() {
    bytes = nil
    if json.bytes.count > Self.retainedCapacity { json = JSONWriter(capacity: 4096) }
  }

  /// Sets a non-JSON body.
  mutating func body(_ bytes: Bytes, _ content: ResponseHead.ContentType) {
    self.bytes = bytes
    head.content = content
  }

  /// Replaces anything rendered so far with an error document. `extra` adds fields next to `error`.
  mutating func reject(_ rejection: HTTPRejection, extra: (inout JSONWriter) -> Void = { _ in }) {
    reset(head.header)
    head.status = rejection.status
    head.allow = rejection.allow
    head.location = rejection.location
    json.beginObject()
    json.write(rejection.error)
    if let code = rejection.etcdVersion2Code {
      json.member("errorCode", code)
      json.member("message", rejection.error.message)
      json.member("cause", "the path starts with /v2")
    }
    extra(&json)
    json.endObject()
  }
}
