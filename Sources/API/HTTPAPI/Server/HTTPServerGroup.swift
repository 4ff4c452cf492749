internal import Synchronization

/// The counts that a node's HTTP servers share, so that limits apply per node, not per I/O thread.
///
/// Requests and bytes are checked before they are added, so each further thread can exceed their
/// limits by one request.
package final class HTTPServerGroup: Sendable {
  package let limits: Limits
  let inFlight = Atomic(0)
  let bufferedBytes = Atomic(0)
  let unsentBytes = Atomic(0)
  let downloads = Atomic(0)
  /// The number of servers that currently share `Limits.rejectionRate`.
  let throttlingServers = Atomic(0)
  let connectionsRefused = Atomic<UInt64>(0)
  private let usedSlots = Mutex<[ConnectionSlot: Int]>([:])

  package init(limits: Limits = Limits()) { self.limits = limits }

  /// Takes the best free slot for a new connection. Nil if the connection must be closed at once.
  func acquireSlot(isLocal: @autoclosure () -> Bool) -> ConnectionSlot? {
    if acquire(.regular) { return .regular }
    if isLocal(), acquire(.localReserve) { return .localReserve }
    if acquire(.reserve) { return .reserve }
    if acquire(.rejected) { return .rejected }
    connectionsRefused.add(1, ordering: .relaxed)
    return nil
  }

  func acquire(_ slot: ConnectionSlot) -> Bool {
    usedSlots.withLock { used in
      guard used[slot, default: 0] < slot.capacity(limits) else { return false }
      used[slot, default: 0] += 1
      return true
    }
  }

  func release(_ slot: ConnectionSlot) { usedSlots.withLock { $0[slot, default: 0] -= 1 } }

  func count(of slot: ConnectionSlot) -> Int { usedSlots.withLock { $0[slot, default: 0] } }

  var isAtInFlightLimit: Bool { inFlight.load(ordering: .relaxed) >= limits.inFlight }
  var exceedsUnsentLimit: Bool { unsentBytes.load(ordering: .relaxed) > limits.totalUnsentBytes }

  func canBuffer(_ bytes: Int) -> Bool {
    bufferedBytes.load(ordering: .relaxed) + bytes <= limits.inFlightBytes
  }

  /// One throttling server's share of `Limits.rejectionRate`, rounded up.
  var rejectionShare: Int {
    let servers = max(1, throttlingServers.load(ordering: .relaxed))
    return (limits.rejectionRate + servers - 1) / servers
  }
}
