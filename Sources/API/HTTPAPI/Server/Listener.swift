internal import NIOCore

/// One listening socket and the connections that were accepted through it.
final class Listener {
  var channel: (any Channel)?
  /// Nothing depends on the iteration order of this dictionary.
  var connections: [ObjectIdentifier: ClientConnection] = [:]
  /// Whether the listener is bound to the cluster's virtual IP.
  var isVirtual = false
  /// Whether the Host header must be one of this node's allowed names.
  var validatesHost = false
  /// Whether new connections are served. If false, they are reset.
  var isAdmitting = true
  /// Checked when the bind completes, in case the listener was closed in the meantime.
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
