internal import BinaryCodec
internal import ClientProtocol
internal import JSONText

/// A response in the making. Whoever renders an answer writes a JSON document, or hands over bytes
/// of another kind, and sets what its head has beyond that of an ordinary 200.
struct Response {
  var head: ResponseHead
  /// The body, unless `body` sets another.
  var json = JSONWriter(capacity: 4096)
  private(set) var bytes: Bytes?

  /// A body larger than this does not keep its scratch space.
  private static let keptBytes = 256 << 10

  init(_ stamp: ReplyStamp) { head = ResponseHead(stamp: stamp) }

  /// Begins the next one in the same buffers.
  mutating func begin(_ stamp: ReplyStamp) {
    head = ResponseHead(stamp: stamp)
    bytes = nil
    json.removeAll()
  }

  /// It was written: large bodies need not be kept any longer.
  mutating func end() {
    bytes = nil
    if json.bytes.count > Self.keptBytes { json = JSONWriter(capacity: 4096) }
  }

  /// A body that is no JSON.
  mutating func body(_ bytes: Bytes, _ content: ResponseHead.Content) {
    self.bytes = bytes
    head.content = content
  }

  /// An error document, whatever was rendered before; `extra` adds members beside `error`.
  mutating func refuse(_ refusal: Refusal, extra: (inout JSONWriter) -> Void = { _ in }) {
    begin(head.stamp)
    head.status = refusal.status
    head.allow = refusal.allow
    json.beginObject()
    json.write(refusal.error)
    extra(&json)
    json.endObject()
  }
}
