internal import NIOCore

/// One listening socket and the connections that were accepted through it.
final class Listener {
  var channel: (any Channel)?
  /// The open connections accepted by this listener. No behavior depends on their iteration order.
  var connections: [ObjectIdentifier: ClientConnection] = [:]
  /// Whether the listener is bound to the cluster's virtual IP.
  var isVirtual = false
  /// Whether the Host header must be one of this node's allowed names.
  var validatesHost = false
  /// Whether new connections are served. If false, they are reset.
  var isAdmitting = true
  /// Whether `close` has been called. A bind that completes afterward must close its socket
  /// immediately.
  private(set) var isClosed = false

  /// Stops accepting connections and closes the socket synchronously.
  func close() {
    isClosed = true
    channel?.close(promise: nil)
    channel = nil
  }

  func resetConnections() {
    for connection in Array(connections.values) { connection.reset() }
  }
}
