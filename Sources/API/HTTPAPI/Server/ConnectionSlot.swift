/// The limit that a connection counts against. Every client descriptor has a slot.
enum ConnectionSlot: Hashable, Sendable {
  case regular
  /// Above the connection limit, for probes.
  case reserve
  /// Like `reserve`, but only for clients on this host.
  case localReserve
  /// Open only until the client has read its rejection.
  case rejected

  func capacity(_ limits: Limits) -> Int {
    switch self {
    case .regular: limits.connections
    case .reserve: limits.reservedConnections / 2
    case .localReserve: limits.reservedConnections - limits.reservedConnections / 2
    case .rejected: limits.lingeringConnections
    }
  }
}
