/// A connection's slot and admission details, held from its accept until `HTTPServer.release`.
struct ConnectionPermit: Sendable {
  var slot: ConnectionSlot
  /// Whether the client is on this host. Determined only above the connection limit.
  var isLocal = false
  /// Whether the client's address had few connections. Such clients do not wait behind a flood.
  var isPreferred: Bool
  /// Nil for a channel that no socket accepted.
  var source: ListeningSocket?
  var generation = 0
  /// Set if the connection was reported to the `VIPConnectionObserver`.
  var endpoints: VIPConnectionEventQueue.Endpoints?

  /// Whether the virtual IP has been released since the accept.
  var isRevoked: Bool { source.map { $0.generation != generation } ?? false }
}
