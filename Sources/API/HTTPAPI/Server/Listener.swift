/// One server's share of the connections of a listening socket. Confined to the server's loop.
final class Listener {
  /// How far a drain has got.
  enum Phase: Comparable { case serving, endingKeepAlive, draining }

  /// Nil for channels that no socket accepted.
  let socket: ListeningSocket?
  var phase = Phase.serving
  /// No behavior depends on the iteration order.
  var connections: [ObjectIdentifier: ClientConnection] = [:]
  /// Whether the listener is bound to the cluster's virtual IP.
  var isVirtual: Bool
  /// Whether the listener stays bound while another host has the virtual IP.
  var isStandby: Bool
  /// Whether the Host header must be one of this node's allowed names.
  var validatesHost: Bool
  /// Whether a connection was adopted since a drain's last pass began.
  var hasNewConnections = false

  init(_ socket: ListeningSocket? = nil, validatesHost: Bool = false) {
    (self.socket, self.validatesHost) = (socket, validatesHost)
    isStandby = socket?.kind == .standby
    isVirtual = isStandby || socket?.kind == .exclusive
  }
}
