package import ClientServices
package import NIOCore

extension EtcdServer {
  /// Installs the gRPC handler on a connection whose next bytes are the HTTP/2 preface.
  /// - Parameter credential: The name in the client's certificate, if any.
  @discardableResult
  package func serve(_ channel: any Channel, _ credential: Credential? = nil) throws
    -> any DrainableConnection
  {
    try install(GRPCConnection(self, credential, isHealthOnly: false), on: channel)
  }

  /// Like `serve`, for a connection beyond the node's limit, which may only call `grpc.health.v1`.
  package func serveHealthChecks(_ channel: any Channel, _ credential: Credential?) throws
    -> any DrainableConnection
  {
    try install(GRPCConnection(self, credential, isHealthOnly: true), on: channel)
  }

  private func install(_ connection: GRPCConnection, on channel: any Channel) throws
    -> GRPCConnection
  {
    startTimer()
    try channel.pipeline.syncOperations.addHandler(connection)
    return connection
  }
}
