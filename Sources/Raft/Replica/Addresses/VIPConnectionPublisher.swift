internal import Determinism
internal import NetworkTypes
internal import PeerProtocol
internal import RaftTypes

/// Publishes the virtual IP holder's open connections to its peers.
///
/// Changes are batched per heartbeat interval. Updates are not acknowledged, so the full list is
/// resent periodically.
struct VIPConnectionPublisher: Sendable {
  private var flows = TCPFlowSet()
  /// Unsent changes: true for an opened connection, false for a closed one.
  private var changes = SortedMap<Flow, Bool>()
  private var sequence: UInt64 = 0
  private var isFullUpdateDue = true
  /// Whether an incremental update was sent since the last full one.
  private var hasChanged = false
  private var lastSent: Instant?
  private var lastFullUpdate = Instant(nanoseconds: 0)
  private let interval: TimeSpan

  /// The interval between full updates while connections are opening or closing. It limits how long
  /// a peer's connection list stays wrong after a lost update.
  private static let fullUpdateInterval = TimeSpan.seconds(2)
  /// The interval between full updates while no connections change.
  private static let idleInterval = TimeSpan.seconds(30)

  /// - Parameter interval: The minimum time between two updates.
  init(interval: TimeSpan) { self.interval = interval }

  /// Records opened and closed connections for the next update. A connection that both opens and
  /// closes between two updates is never sent.
  mutating func change(opened: [Flow], closed: [Flow]) {
    for flow in opened where flows.insert(flow) { record(flow, isOpen: true) }
    for flow in closed where flows.remove(flow) { record(flow, isOpen: false) }
  }

  private mutating func record(_ flow: Flow, isOpen: Bool) {
    if changes.remove(flow) == nil { changes[flow] = isOpen }
  }

  mutating func scheduleFullUpdate() { isFullUpdateDue = true }

  /// Forgets all connections after this node has released the virtual IP.
  mutating func reset() {
    guard flows.count > 0 || lastSent != nil else { return }
    let sequence = sequence
    self = VIPConnectionPublisher(interval: interval)
    // Keep the sequence number: if this node reacquires the virtual IP in the same term, peers
    // would ignore lower numbers as stale.
    self.sequence = sequence
  }

  /// When the next update is due.
  var nextDeadline: Instant {
    guard let lastSent else { return flows.count > 0 ? Instant(nanoseconds: 0) : .distantFuture }
    let next = isFullUpdateDue || !changes.isEmpty ? lastSent + interval : .distantFuture
    guard flows.count > 0 || hasChanged else { return next }
    return min(next, lastFullUpdate + (hasChanged ? Self.fullUpdateInterval : Self.idleInterval))
  }

  /// Returns the updates that are due, if any.
  mutating func updates(in term: Term, at now: Instant) -> [VIPConnectionUpdate] {
    guard now >= nextDeadline else { return [] }
    let fullUpdateAt = lastFullUpdate + (hasChanged ? Self.fullUpdateInterval : Self.idleInterval)
    lastSent = now
    let isFullUpdate =
      isFullUpdateDue || now >= fullUpdateAt || changes.count > PeerProtocol.Limits.flows
    defer { changes = SortedMap() }
    guard isFullUpdate else {
      hasChanged = true
      let opened = changes.removeAll { $1 }.map(\.0)
      return [
        update(in: term, isFullUpdate: false, opened: opened[...], closed: changes.keys)
      ]
    }
    isFullUpdateDue = false
    hasChanged = false
    lastFullUpdate = now
    return fullUpdates(in: term)
  }

  // Splits the full connection list into several updates. They must be sent together: the first one
  // replaces the receiver's whole list, so the list would be incomplete if a failover happened
  // before the others arrived.
  private mutating func fullUpdates(in term: Term) -> [VIPConnectionUpdate] {
    let all = flows.all
    return stride(from: 0, to: max(all.count, 1), by: PeerProtocol.Limits.flows).map { start in
      update(
        in: term, isFullUpdate: start == 0,
        opened: all[start..<min(start + PeerProtocol.Limits.flows, all.count)], closed: [])
    }
  }

  private mutating func update(
    in term: Term, isFullUpdate: Bool, opened: ArraySlice<Flow>, closed: [Flow]
  ) -> VIPConnectionUpdate {
    sequence += 1
    return VIPConnectionUpdate(
      term: term, sequence: sequence, isFullUpdate: isFullUpdate, opened: Array(opened),
      closed: closed)
  }
}
