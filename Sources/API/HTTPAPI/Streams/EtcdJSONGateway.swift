package import BinaryCodec
package import ClientConnections
package import ClientProtocol
package import ClientServices

/// The interface to etcd's JSON gateway, which shares the HTTP API's port.
package protocol EtcdJSONGateway: AnyObject {
  /// - Parameters:
  ///   - path: The request path after `/v3`.
  ///   - credential: Nil if the client presented none.
  /// - Returns: Nil if the gateway has no such path.
  func respond(
    _ path: String, _ body: Bytes, _ credential: Credential?, from client: ConnectedClient
  ) -> (any EtcdGatewayResponseSource)?
  /// Returns the HTTP status and body of a response that needs no call.
  func describe(_ endpoint: EtcdInfoEndpoint) -> (status: Int, document: Bytes)
}

/// etcd's version and health endpoints, and errors in etcd's format.
package enum EtcdInfoEndpoint: Sendable {
  case version
  /// etcd's `/health`, which fails without a leader. `nodeHealth` checks only this node.
  case health
  case nodeHealth
  case denial(ClientError, hasCredential: Bool)
}

/// Produces the single or streamed response to one request to etcd's JSON gateway.
package protocol EtcdGatewayResponseSource: AnyObject {
  /// Whether the response continues until the client disconnects.
  var isStreaming: Bool { get }
  /// Requests the next chunk. `completion` is called once, on the event loop and possibly before
  /// this method returns, unless `stop` is called first.
  func next(_ completion: @escaping (EtcdGatewayResponseChunk) -> Void)
  func stop()
  /// Makes a stream or a wait end soon, because the connection is being drained.
  func interrupt()
  /// Whether `interrupt` has ended the call, which the client can safely repeat.
  var wasInterrupted: Bool { get }
}

/// A part of a response from etcd's JSON gateway.
package enum EtcdGatewayResponseChunk {
  /// An entire non-streamed response.
  case complete(status: Int, Bytes)
  case line(Bytes)
  case end(Bytes)
}
