internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import NIOCore
internal import RaftTypes

/// Turns answers into the bytes of responses. One for all connections of an event loop: its buffers
/// are scratch space that is used again by the next response.
struct ResponseWriter {
  /// How one response goes out.
  struct Delivery {
    /// The length is told, the body is not sent.
    var isHead = false
    /// To a client of HTTP/1.0.
    var isOld = false
    var persistence = ResponseHead.Persistence.keepAlive
  }

  private var response = Response(
    ReplyStamp(node: NodeID(0), term: .zero, index: .zero, revision: Revision(0)))
  private var date = HTTPDate()

  /// The node's reply. Returns the status, for the metrics.
  mutating func write(
    _ reply: ClientReply, as form: ReplyForm, _ delivery: Delivery, into out: inout ByteBuffer
  ) -> Int {
    write(reply.stamp, delivery, into: &out) { response throws(ClientError) in
      if case .failed(let error) = reply.body { throw error }
      try form.render(reply.body, &response)
    }
  }

  /// A response that `render` makes, or the error that it throws.
  mutating func write(
    _ stamp: ReplyStamp, _ delivery: Delivery, into out: inout ByteBuffer,
    _ render: (inout Response) throws(ClientError) -> Void
  ) -> Int {
    response.begin(stamp)
    do throws(ClientError) { try render(&response) } catch { response.refuse(Refusal(error)) }
    let body = response.bytes ?? response.json.bytes[...]
    defer { response.end() }
    let status = write(response.head, .sized(left: body.count), delivery, into: &out)
    if !delivery.isHead { out.writeBytes(body) }
    return status
  }

  /// The head alone of a body that follows in this framing.
  mutating func write(
    _ head: ResponseHead, _ framing: Streaming.Framing, _ delivery: Delivery,
    into out: inout ByteBuffer
  ) -> Int {
    head.write(date: date.refreshed(), framing, delivery.persistence, into: &out)
    return head.status
  }
}
