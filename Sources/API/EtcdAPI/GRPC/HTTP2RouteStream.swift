internal import ClientConnections
internal import HTTP2Transport

/// The HTTP/2 stream of a request that the HTTP API serves.
final class HTTP2RouteStream: HTTP2ResponseSink {
  private let id: HTTP2Session.StreamID
  private let connection: GRPCConnection

  init(_ id: HTTP2Session.StreamID, on connection: GRPCConnection) {
    (self.id, self.connection) = (id, connection)
  }

  func send(head: [(name: String, value: String)], isLast: Bool) {
    let headers = HTTP2Headers(head)
    if isLast { connection.finish(id, with: headers) } else { connection.write(headers, on: id) }
  }

  func send(_ bytes: [UInt8], isLast: Bool, onSent: @escaping () -> Void) {
    // Skip an empty DATA frame that does not end the stream: peers treat those as a flood attack.
    guard isLast || !bytes.isEmpty else {
      return connection.server.chunkScheduler.add {
        onSent()
        return Limits.queuedMessageOverheadBytes
      }
    }
    connection.session.send(
      HTTP2SendQueue.Segment(bytes: bytes[...], onSent: onSent), on: id, isLast: isLast)
    connection.scheduleFlush()
  }

  var isBeingRead: Bool { connection.session.isBeingRead(id) }

  func reset(isMalformed: Bool) { connection.reset(id, isMalformed ? .protocolError : .cancel) }
}
