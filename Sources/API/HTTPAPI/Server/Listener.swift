internal import NIOCore

/// One listening socket and the connections that were accepted through it.
final class Listener {
  /// How far a drain has got.
  enum Phase: Comparable { case serving, endingKeepAlive, draining }

  var phase = Phase.serving
  var channel: (any Channel)?
  var address: SocketAddress?
  /// The open connections accepted by this listener. No behavior depends on their iteration order.
  var connections: [ObjectIdentifier: ClientConnection] = [:]
  /// Whether the listener is bound to the cluster's virtual IP.
  var isVirtual = false
  /// Whether the listener stays bound while another host has the virtual IP.
  var isStandby = false
  /// Whether the Host header must be one of this node's allowed names.
  var validatesHost = false
  /// Whether new connections are served. If false, they are reset.
  var isAdmitting = true
  /// Whether `close` has been called. A bind that completes afterward must close its socket
  /// immediately.
  private(set) var isClosed = false
  /// Whether a connection may have lost its first segment to `TCPSocket.dropsPackets`.
  private(set) var awaitsRetransmission = false
  private var dropsSYNs = false
  /// Stays true, because connections in the backlog keep the setting after `resume`.
  private var hasDroppedSYNs = false
  private var hasFinishedHandshakes = false
  private var failedQueries = 0

  /// Drops new SYNs, and returns whether all connections that came earlier have been accepted.
  /// - Parameter closes: Whether to close the socket then. Any sooner would reset them.
  func stopAccepting(closes: Bool, isOverdue: Bool) -> Bool {
    if let socket = TCPSocket(channel) {
      if !dropsSYNs {
        // At the virtual IP, waiting for a retransmission would pause every client.
        guard closes || isOverdue || !hasHalfOpenConnections() else { return false }
        socket.dropsPackets = true
        (dropsSYNs, hasDroppedSYNs) = (true, true)
      }
      hasFinishedHandshakes = hasFinishedHandshakes || !hasHalfOpenConnections()
      guard isOverdue || (hasFinishedHandshakes && !socket.hasBacklog) else { return false }
    }
    if closes { close() }
    return true
  }

  private func hasHalfOpenConnections() -> Bool {
    if let exist = address.flatMap(HalfOpenConnections.exist) { return exist }
    failedQueries += 1
    return failedQueries <= Limits.blindHandshakePasses
  }

  func didAccept(_ channel: any Channel) {
    guard hasDroppedSYNs, let socket = TCPSocket(channel), socket.dropsPackets else { return }
    socket.dropsPackets = false
    awaitsRetransmission = dropsSYNs
  }

  /// Undoes a drain. A listener that was closed must then be bound again.
  func resume() {
    if dropsSYNs { TCPSocket(channel)?.dropsPackets = false }
    (phase, isClosed, failedQueries) = (.serving, false, 0)
    (dropsSYNs, hasFinishedHandshakes, awaitsRetransmission) = (false, false, false)
  }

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
