package import ClientProtocol
package import Determinism
package import PeerProtocol
package import RaftTypes
package import WriteAheadLog

/// Decides what a sighting of another recovery epoch means for this node (decision 67).
///
/// Only a later epoch that provably responds in a voter's place supersedes the node. Any other sign
/// could be a drill or a forgery, and must not stop a healthy cluster, so it only alerts.
package struct EpochMonitor: Sendable {
  /// Something to log.
  package enum Event: Hashable, Sendable {
    case superseded(Supersession)
    case alert(String)
  }

  private struct Recent: Sendable {
    let sighting: EpochSighting
    let expiry: Instant
  }

  /// What must be durable.
  package private(set) var record: EpochRecord
  private let node: NodeID
  private let disk: DiskIncarnation
  /// At most one for each member, and `Limits.incomingEpochs` others.
  private var recent: [Recent] = []

  package init(_ record: EpochRecord, node: NodeID, disk: DiskIncarnation) {
    (self.record, self.node, self.disk) = (record, node, disk)
  }

  /// Nil while the node may take part in consensus.
  package var supersession: Supersession? { record.supersessions.first }

  /// Takes a handshake into account. They repeat about once a second while the other node runs.
  package mutating func observe(
    _ sighting: EpochSighting, in membership: Membership?, at now: Instant
  ) -> Event? {
    let (own, other) = (record.cluster, sighting.cluster)
    guard other.number == own.number, other != own, other.epoch >= own.epoch else { return nil }
    let wasKnown = recent.contains { $0.sighting.cluster == other }
    let isRemembered = remember(sighting, at: now)
    // A node that is being filled replays old memberships, whose voters may be learners by now.
    if let membership, membership.members[node]?.incarnation == disk,
      membership.isVoter(sighting.node), sighting.source == .member, other.epoch > own.epoch
    {
      let supersession = Supersession(by: other, at: sighting.node)
      return record.add(supersession) ? .superseded(supersession) : nil
    }
    return isRemembered && !wasKnown && state(of: other) == .seen ? .alert(remark(sighting)) : nil
  }

  private mutating func remember(_ sighting: EpochSighting, at now: Instant) -> Bool {
    let entry = Recent(sighting: sighting, expiry: now + Limits.epochAlert)
    let isIncoming = sighting.source == .incoming
    let index = recent.firstIndex {
      $0.sighting.source == .incoming
        ? isIncoming && $0.sighting.cluster == sighting.cluster
        : !isIncoming && $0.sighting.node == sighting.node
    }
    if let index {
      recent[index] = entry
    } else if isIncoming,
      recent.count(where: { $0.sighting.source == .incoming }) >= Limits.incomingEpochs
    {
      return false
    } else {
      recent.append(entry)
    }
    return true
  }

  /// The other epoch no longer responds at this member's address. A supersession stays.
  package mutating func forget(_ member: NodeID) {
    recent.removeAll { $0.sighting.source != .incoming && $0.sighting.node == member }
  }

  /// Ends the alerts whose sightings have not been repeated.
  package mutating func expire(at now: Instant) { recent.removeAll { $0.expiry <= now } }

  /// Call this only once the dismissal is durable.
  package mutating func dismiss(_ epoch: ClusterID) throws(EpochRecord.DismissalError) {
    try record.dismiss(epoch)
  }

  // MARK: Reporting

  /// Every other epoch that the node knows, once.
  package var epochs: [EpochReport.Epoch] {
    var all = record.supersessions.map(\.epoch) + record.dismissed
    for entry in recent where !all.contains(entry.sighting.cluster) {
      all.append(entry.sighting.cluster)
    }
    return all.map { EpochReport.Epoch($0, state(of: $0)) }
  }

  /// For the node's status, the most serious first, and one for each epoch.
  package var remarks: [String] {
    var shown = record.supersessions.map(\.epoch)
    var remarks = record.supersessions.map(\.remark)
    let dialed = recent.map(\.sighting).filter { $0.source != .incoming }
    let alerts = (dialed + recent.map(\.sighting)).filter { state(of: $0.cluster) == .seen }
    // A dismissed epoch still explains why a member is unreachable.
    for sighting in alerts + dialed where !shown.contains(sighting.cluster) {
      shown.append(sighting.cluster)
      remarks.append(remark(sighting))
    }
    return Array(remarks.prefix(Limits.epochRemarks))
  }

  private func state(of epoch: ClusterID) -> EpochReport.State {
    if record.dismissed.contains(epoch) { return .dismissed }
    return record.supersessions.contains { $0.epoch == epoch } ? .superseding : .seen
  }

  private func remark(_ sighting: EpochSighting) -> String {
    let (other, number) = (sighting.cluster, sighting.node.number)
    let subject =
      sighting.source == .incoming
      ? "was contacted by node \(number) at \(sighting.address)"
      : "\(NodeStatus.rejectedRemark) node \(number)"
    let fact = "\(subject): it is in recovery \(other.epochText)"
    guard state(of: other) != .dismissed else {
      return "\(fact), which was dismissed; rejoin that node, or run kvctl member remove \(number)"
    }
    let kind = other.epoch == record.cluster.epoch ? "was recovered separately" : "has its own data"
    return "\(fact), which \(kind); decide which cluster to keep (docs/guides/RECOVERY.md), and "
      + "if it is this one, run \(other.dismissCommand)"
  }
}
