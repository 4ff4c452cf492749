package import ClientConnections
internal import ClientProtocol
package import RaftTypes
internal import Synchronization

/// The counts that a node's HTTP servers share, so that limits apply per node, not per I/O thread.
package final class HTTPServerGroup: Sendable {
  package let limits: Limits
  package let accounts: ClientAccounts
  /// The regular connections. `ConnectedClient` counts them by user.
  package let connections: FairBudget
  /// Requests awaiting a reply from the node.
  let inFlight: FairBudget
  /// Request bodies, unparsed input, and responses that wait for earlier ones.
  let bufferedBytes: FairBudget
  /// Response bytes that slow clients have not read yet.
  let unsentBytes: ResponseBudget
  let downloads = Atomic(0)
  /// The number of servers that currently share `Limits.rejectionRate`.
  let throttlingServers = Atomic(0)
  let connectionsRefused = Atomic<UInt64>(0)
  private let usedSlots = Mutex<[ConnectionSlot: Int]>([:])
  private let appliedLevel = Mutex(FeatureLevel.oldestLive)

  /// The feature level that the node has applied.
  package var level: FeatureLevel {
    get { appliedLevel.withLock { $0 } }
    set { appliedLevel.withLock { $0 = newValue } }
  }

  package init(limits: Limits = Limits(), accounts: ClientAccounts = ClientAccounts()) {
    (self.limits, self.accounts) = (limits, accounts)
    connections = FairBudget(
      .connections, FairShare(limit: limits.connections, reserve: limits.lightUserConnections))
    inFlight = FairBudget(.requests, FairShare(limit: limits.inFlight))
    bufferedBytes = FairBudget(.requestBytes, FairShare(limit: limits.inFlightBytes))
    unsentBytes = ResponseBudget(limit: limits.totalUnsentBytes)
  }

  /// Applies those of `limits` that depend on the node's memory.
  package func resize(to limits: Limits) {
    connections.resize(
      to: FairShare(limit: limits.connections, reserve: limits.lightUserConnections))
    bufferedBytes.resize(to: FairShare(limit: limits.inFlightBytes))
    unsentBytes.resize(to: limits.totalUnsentBytes)
  }

  /// Takes the best free slot for a new connection. Nil if the connection must be closed at once.
  /// - Parameter isPreferred: Whether the client's address has few connections.
  func acquireSlot(isLocal: @autoclosure () -> Bool, isPreferred: Bool) -> ConnectionSlot? {
    if acquire(.regular) { return .regular }
    let kept = isPreferred ? 0 : slotsKeptForLightClients
    if isLocal(), acquire(.localReserve, leaving: kept) { return .localReserve }
    if acquire(.reserve, leaving: kept) { return .reserve }
    if acquire(.rejected) { return .rejected }
    connectionsRefused.add(1, ordering: .relaxed)
    return nil
  }

  /// How many slots of `.reserve`, and of `.localReserve`, only clients with few connections may
  /// take, so that they can log in during a flood.
  private var slotsKeptForLightClients: Int { limits.reservedConnections / 8 }

  /// Whether a client address has few enough connections to be preferred. The threshold is low
  /// enough that one address cannot fill the `slotsKeptForLightClients` by itself.
  func hasFewConnections(_ account: ClientAccount) -> Bool {
    let own = account[.connections]
    return connections.share.reserve(forUserWith: own) > 0
      && own < limits.reservedConnections / 2 - slotsKeptForLightClients
  }

  /// - Parameter account: The user of a connection that is already counted against it, if known.
  func acquire(_ slot: ConnectionSlot, for account: ClientAccount? = nil, leaving kept: Int = 0)
    -> Bool
  {
    usedSlots.withLock { used in
      if let capacity = slot.capacity(limits) {
        guard used[slot, default: 0] < capacity - kept else { return false }
      } else {
        guard connections.admits(1, for: account, holding: 1) else { return false }
        connections.add(1, for: nil)
      }
      used[slot, default: 0] += 1
      return true
    }
  }

  func release(_ slot: ConnectionSlot) {
    usedSlots.withLock { $0[slot, default: 0] -= 1 }
    if slot == .regular { connections.add(-1, for: nil) }
  }

  func count(of slot: ConnectionSlot) -> Int { usedSlots.withLock { $0[slot, default: 0] } }

  /// One throttling server's share of `Limits.rejectionRate`, rounded up.
  var rejectionShare: Int {
    let servers = max(1, throttlingServers.load(ordering: .relaxed))
    return (limits.rejectionRate + servers - 1) / servers
  }
}
