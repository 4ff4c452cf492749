internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// Forwards the output of etcd's JSON gateway to an HTTP client.
final class EtcdGatewayResponseForwarder: StreamingResponseSource {
  private let request: Request
  private let server: HTTPServer
  private var source: (any EtcdGatewayResponseSource)?
  private var hasStarted = false
  private var mayRedirect = false
  /// The unsent part of a large document.
  private var remainder: Bytes = []

  init(_ request: Request, on server: HTTPServer) {
    self.request = request
    self.server = server
  }

  var endsOnHalfClose: Bool { source?.isStreaming ?? false }
  var reservesMemory: Bool { endsOnHalfClose }

  func next(for connection: any ResponseChunkReceiver) {
    guard remainder.isEmpty else { return connection.receive(.more(nextSlice(of: remainder))) }
    let path = "/" + String(decoding: request.key, as: UTF8.self)
    guard
      let source = source
        ?? server.etcdGateway?.respond(path, request.body, request.credential, from: request.client)
    else {
      return connection.receive(.complete(.rejection(HTTPRejection(.noSuchRoute(nil)))))
    }
    self.source = source
    source.next { connection.receive(self.responseChunk($0)) }
  }

  func stop() { source?.stop() }

  func interrupt(mayRedirect: Bool) -> Bool {
    self.mayRedirect = mayRedirect && request.fields.isSafeToRedirect
    source?.interrupt()
    return true
  }

  /// Returns the next slice of a JSON document. Sending a large document at once could exceed the
  /// server's limit on unsent bytes. The slice size is large so that messages are rarely split,
  /// because some clients expect each HTTP chunk to be a complete watch message.
  private func nextSlice(of bytes: Bytes) -> Bytes {
    let slice = bytes.prefix(max(1, server.limits.unsentBytes / 2))
    remainder = slice.count < bytes.count ? bytes[slice.endIndex...] : []
    return slice
  }

  private func responseChunk(_ chunk: EtcdGatewayResponseChunk) -> ResponseChunk {
    var head = ResponseHead(header: server.port.header)
    switch chunk {
    case .complete(let status, let bytes):
      head.status = status
      if mayRedirect, source?.wasInterrupted == true {
        (head.status, head.location) = (307, request.location())
      }
      return .begin(head, length: bytes.count, nextSlice(of: bytes))
    case .line(let bytes):
      defer { hasStarted = true }
      head.content = .jsonStream
      return hasStarted
        ? .more(nextSlice(of: bytes)) : .begin(head, length: nil, nextSlice(of: bytes))
    case .end(let bytes):
      return hasStarted ? .end(bytes) : .begin(head, length: bytes.count, bytes)
    }
  }
}
