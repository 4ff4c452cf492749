internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes

/// Decides for which addresses this node's host may be a candidate without a quorum.
///
/// While a node replays its log, its store may show a roster that has long been replaced. Until
/// then, only what the host itself has recorded counts.
struct RecordedCandidacies: Sendable {
  var entries = SortedMap<IPAddress, ServiceAddressEntry>()
  private var isReplaying = true
  private var isExcluded = false

  /// - Returns: whether `apply` has a different result now.
  mutating func update(_ node: inout ReplicaState) -> Bool {
    let before = (isReplaying, isExcluded)
    isReplaying = isReplaying && node.isReplayingLog
    isExcluded = node.supersededError != nil || node.isRemoved
    guard before != (isReplaying, isExcluded) else { return false }
    defer { if !isReplaying { entries = SortedMap() } }
    return !entries.isEmpty || node.store.services.entries.contains { $1.roster != nil }
  }

  func apply(to stored: [ServiceAddressEntry], on node: NodeID) -> [ServiceAddressEntry] {
    guard isReplaying || isExcluded else { return stored }
    // Without its roster, an assignment would pass for one that excludes other holders.
    func delist(_ entry: inout ServiceAddressEntry) {
      if entry.roster.take() != nil, entry.hold?.node == node { entry.hold = nil }
    }
    var all = SortedMap(stored.map { ($0.service.address, $0) })
    all.removeAll { _, old in entries.contains { $1.service.conflicts(with: old.service) } }
    all.updateAll { delist(&$1) }
    for (address, entry) in entries { all[address] = entry }
    if isExcluded { all.updateAll { delist(&$1) } }
    return all.values
  }
}

// What this node can tell about the addresses that are held without a quorum.
extension ServiceAddressController {
  /// The holders that have no contact with a leader, as far as this node can see.
  func holdersWithoutQuorum(_ node: ReplicaState) -> SortedMap<IPAddress, NodeID> {
    guard node.core.leader != nil else {
      let heard = views.filter { !$1.hasQuorum }
      return SortedMap(heard.compactMap { address, view in view.holder.map { (address, $0) } })
    }
    guard node.store.services.entries.contains(where: \.1.isOnSegment) else { return SortedMap() }
    let lines = overview(node)?.lines.filter(\.isWithoutQuorum) ?? []
    return SortedMap(
      lines.compactMap { line in line.entry.hold.map { (line.entry.service.address, $0.node) } })
  }

  /// Shows the state of the host's election in a line of the overview that needs no leader.
  func showElection(in line: inout ServiceAddressOverview.AddressStatus, _ node: ReplicaState) {
    // A recorded candidacy's assignment is only a token.
    if line.entry.roster != nil, line.entry.hold?.number == 0 { line.entry.hold = nil }
    guard let view = views[line.entry.service.address] else { return }
    let (id, hasLeader) = (node.settings.id, node.core.leader != nil || view.hasQuorum)
    if let overlap = view.overlap { line.entry.recordOverlap(of: id, overlap) }
    guard let holder = view.holder else {
      line.entry.end(at: node.wallClock)
      line.condition = .init(.unknown, "has no holder that node \(id.number) can hear")
      return
    }
    if holder != line.entry.hold?.node {
      line.entry.show(holder, token: view.token)
    }
    if !hasLeader { line.entry.hold?.reason = .noQuorum }
    line.isWithoutQuorum = !hasLeader
    let how =
      (hasLeader ? "" : " \(StatusPhrase.withoutQuorum)")
      + (view.isHealthy ? "" : ", but is not known to be healthy")
    line.condition = .init(
      view.isHealthy ? .serving : .unknown, "is held by node \(holder.number)\(how)")
  }
}
