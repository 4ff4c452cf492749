internal import BinaryCodec
internal import ClientProtocol
internal import JSONText
internal import NIOCore
internal import RaftTypes

/// Serializes HTTP responses. One instance is shared by all connections of an event loop and reuses
/// its buffers for each response.
struct ResponseWriter {
  /// The properties of a request that affect how its response is sent.
  struct DeliveryOptions {
    /// Whether this is a HEAD request, which gets Content-Length but no body.
    var isHead = false
    var isHTTP10 = false
    var persistence = ResponseHead.KeepAliveMode.keepAlive
  }

  private var response = Response(
    ReplyHeader(node: NodeID(0), term: .zero, index: .zero, revision: Revision(0)))
  private var date = HTTPDate()

  /// Writes the node's reply and returns the HTTP status, for metrics.
  mutating func write(
    _ reply: ClientReply, as renderer: ReplyRenderer, _ delivery: DeliveryOptions,
    into out: inout ByteBuffer
  ) -> Int {
    write(reply.header, delivery, into: &out) { response throws(ClientError) in
      if case .failed(let error) = reply.body { throw error }
      try renderer.render(reply.body, &response)
    }
  }

  /// Writes the response that `render` builds, or the error that it throws.
  mutating func write(
    _ header: ReplyHeader, _ delivery: DeliveryOptions, into out: inout ByteBuffer,
    _ render: (inout Response) throws(ClientError) -> Void
  ) -> Int {
    response.reset(header)
    do throws(ClientError) { try render(&response) } catch { response.reject(HTTPRejection(error)) }
    let body = response.bytes ?? response.json.bytes[...]
    defer { response.releaseBuffers() }
    let status = write(response.head, .sized(remaining: body.count), delivery, into: &out)
    if !delivery.isHead { out.writeBytes(body) }
    return status
  }

  /// Writes only the response head, for a body that follows with the given framing.
  mutating func write(
    _ head: ResponseHead, _ framing: StreamingResponseState.Framing, _ delivery: DeliveryOptions,
    into out: inout ByteBuffer
  ) -> Int {
    head.write(date: date.refreshed(), framing, delivery.persistence, into: &out)
    return head.status
  }
}
