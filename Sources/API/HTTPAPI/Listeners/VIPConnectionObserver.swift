package import NIOCore

/// Observes client connections to the virtual IP, so that the node that takes over the address can
/// prompt those clients to reconnect. Called in batches on the event loop of `ClientListeners`.
package protocol VIPConnectionObserver: AnyObject {
  /// Called when a client has connected. A call to `closed` with the same addresses follows when it
  /// disconnects.
  func opened(local: SocketAddress, remote: SocketAddress)
  func closed(local: SocketAddress, remote: SocketAddress)
}
