package import ClientConnections
package import ClientServices
package import NIOCore

extension EtcdServer {
  /// Installs the HTTP/2 handler on a connection whose next bytes are the preface.
  /// - Parameter routes: Serves the requests that are not gRPC calls.
  @discardableResult
  package func serve(
    _ channel: any Channel, _ client: ConnectedClient? = nil,
    routes: (any HTTP2RequestServer)? = nil
  ) throws -> any DrainableConnection {
    let connection = try GRPCConnection(self, client ?? unknownClient, routes)
    startTimer()
    try channel.pipeline.syncOperations.addHandler(connection)
    return connection
  }
}
