internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import PeerProtocol
internal import RaftTypes

/// Carries `BalancerUpdate`s from holders to the other nodes. Every node keeps the latest status,
/// because it may become the leader.
struct BalancerRelay: Sendable {
  private struct Record: Sendable {
    let assignment: UInt64
    let at: Instant
    let balancers: [BalancerStatus]
  }

  private var records = SortedMap<IPAddress, Record>()

  /// Handles an update from the address's holder, and sends it to the peers if that is this node.
  /// - Parameter elected: the holder that this host hears, which the table may not show.
  mutating func handle(
    _ update: BalancerUpdate, from sender: NodeID, elected: NodeID?, _ node: inout ReplicaState
  ) {
    // Ignore a former holder's update, which would overwrite the current holder's connections.
    let entry = node.store.services.entries[update.address]
    let isAssignee =
      entry?.hold?.node == sender
      && (entry?.hold?.number == update.assignment || entry?.isOnSegment == true)
    guard elected.map({ $0 == sender }) ?? isAssignee else { return }
    var isStatus = false
    if case .status(let balancers) = update.content {
      if isAssignee, let number = entry?.hold?.number {
        records[update.address] = Record(assignment: number, at: node.now, balancers: balancers)
      }
      isStatus = true
    }
    guard sender == node.settings.id else { return node.effects.balancerUpdates.append(update) }
    for peer in node.otherMembers where isStatus || entry?.service.allows(peer) != false {
      node.send(.balancer(update), to: peer)
    }
  }

  mutating func retain(_ table: ServiceAddressTable) {
    records.removeAll { table.entries[$0]?.hold?.number != $1.assignment }
  }

  /// Adds each holder's status to the overview, unless it is too old.
  func complete(_ overview: ServiceAddressOverview, at now: Instant) -> ServiceAddressOverview {
    guard !records.isEmpty else { return overview }
    let lines = overview.lines.map { line in
      guard let record = records[line.entry.service.address],
        record.assignment == line.entry.hold?.number, now < record.at + BalancerStatus.validity
      else { return line }
      var line = line
      let listeners = line.entry.service.options.balancers.map(\.listener)
      line.balancers = record.balancers.filter { listeners.contains($0.listener) }
      return line
    }
    return ServiceAddressOverview(lines: lines, candidates: overview.candidates)
  }
}
