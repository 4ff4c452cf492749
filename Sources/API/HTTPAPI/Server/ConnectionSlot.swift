/// The limit that a connection counts against. Every client descriptor has a slot.
enum ConnectionSlot: Hashable, Sendable {
  case regular
  /// Above the connection limit, for probes, and for other clients until their user is known.
  case reserve
  /// Like `reserve`, but only for clients on this host.
  case localReserve
  /// Open only until the client has read its rejection.
  case rejected

  /// Nil for `regular`, which `HTTPServerGroup.connections` limits.
  func capacity(_ limits: Limits) -> Int? {
    switch self {
    case .regular: nil
    case .reserve: limits.reservedConnections / 2
    case .localReserve: limits.reservedConnections - limits.reservedConnections / 2
    case .rejected: limits.lingeringConnections
    }
  }
}
