package import ClientProtocol
package import Determinism
package import PeerProtocol
package import RaftTypes
package import WriteAheadLog

/// Decides how to react to a peer from another recovery epoch, which is the cluster's generation
/// after a disaster recovery (decision 67).
///
/// This node treats its cluster as replaced only if it verifies that a node of a later epoch
/// responds at a voter's address. Any other contact only raises an alert, because it could be a
/// recovery drill or a forgery and must not stop a healthy cluster.
package struct RecoveryEpochMonitor: Sendable {
  /// An event to log for operators after contact with a node of another recovery epoch (the
  /// cluster's generation after a disaster recovery).
  package enum MismatchLogEvent: Hashable, Sendable {
    case superseded(SupersedingEpoch)
    case alert(String)
  }

  private struct RecentEpochMismatch: Sendable {
    let report: RecoveryEpochMismatch
    let expiry: Instant
  }

  /// What this node knows about other recovery epochs (cluster generations created by disaster
  /// recovery). The caller must persist it.
  package private(set) var record: RecoveryEpochFile
  private let node: NodeID
  private let disk: DiskIncarnation
  /// Recent handshakes with nodes of other recovery epochs. Holds at most one for each member that
  /// this node dialed, and at most `Limits.incomingEpochs` for incoming connections.
  private var recent: [RecentEpochMismatch] = []

  package init(_ record: RecoveryEpochFile, node: NodeID, disk: DiskIncarnation) {
    (self.record, self.node, self.disk) = (record, node, disk)
  }

  /// The later recovery epoch that has replaced this node's cluster, if any. While set, the node
  /// must not take part in Raft.
  package var supersession: SupersedingEpoch? { record.supersessions.first }

  /// Records a handshake with a node of another recovery epoch. Such handshakes repeat about once a
  /// second while that node runs.
  package mutating func observe(
    _ report: RecoveryEpochMismatch, in membership: Membership?, at now: Instant
  ) -> MismatchLogEvent? {
    let (own, other) = (record.cluster, report.cluster)
    guard other.number == own.number, other != own, other.epoch >= own.epoch else { return nil }
    let wasKnown = recent.contains { $0.report.cluster == other }
    let isRemembered = remember(report, at: now)
    // Trust the voter list only if the membership lists this node with its current disk
    // incarnation. Otherwise this node may be replaying an old membership while it catches up, and
    // the voters listed there may since have been demoted.
    if let membership, membership.members[node]?.incarnation == disk,
      membership.isVoter(report.node), report.source == .member, other.epoch > own.epoch
    {
      let supersession = SupersedingEpoch(by: other, at: report.node)
      return record.add(supersession) ? .superseded(supersession) : nil
    }
    return isRemembered && !wasKnown && state(of: other) == .seen ? .alert(warning(report)) : nil
  }

  private mutating func remember(_ report: RecoveryEpochMismatch, at now: Instant) -> Bool {
    let entry = RecentEpochMismatch(report: report, expiry: now + Limits.epochAlert)
    let isIncoming = report.source == .incoming
    let index = recent.firstIndex {
      $0.report.source == .incoming
        ? isIncoming && $0.report.cluster == report.cluster
        : !isIncoming && $0.report.node == report.node
    }
    if let index {
      recent[index] = entry
    } else if isIncoming,
      recent.count(where: { $0.report.source == .incoming }) >= Limits.incomingEpochs
    {
      return false
    } else {
      recent.append(entry)
    }
    return true
  }

  /// Clears the alert for a member that no longer reports a different recovery epoch. This does not
  /// resume a node that was suspended because a later epoch replaced its cluster.
  package mutating func forget(_ member: NodeID) {
    recent.removeAll { $0.report.source != .incoming && $0.report.node == member }
  }

  /// Clears alerts for recovery epochs that have not been seen recently.
  package mutating func expire(at now: Instant) { recent.removeAll { $0.expiry <= now } }

  /// Records the operator's decision to ignore another recovery epoch. Call this only after the
  /// decision is stored on disk.
  package mutating func dismiss(_ epoch: ClusterID) throws(RecoveryEpochFile.IgnoreEpochError) {
    try record.dismiss(epoch)
  }

  // MARK: Reporting

  /// All known recovery epochs other than this node's, without duplicates.
  package var epochs: [RecoveryEpochReport.DetectedRecoveryEpoch] {
    var all = record.supersessions.map(\.epoch) + record.dismissed
    for entry in recent where !all.contains(entry.report.cluster) {
      all.append(entry.report.cluster)
    }
    return all.map { RecoveryEpochReport.DetectedRecoveryEpoch($0, state(of: $0)) }
  }

  /// Status warnings, one per conflicting recovery epoch, most serious first.
  package var conditions: [NodeCondition] {
    var shown = record.supersessions.map(\.epoch)
    var found = record.supersessions.map { NodeCondition(.superseded, $0.warning) }
    let dialed = recent.map(\.report).filter { $0.source != .incoming }
    let alerts = (dialed + recent.map(\.report)).filter { state(of: $0.cluster) == .seen }
    // Warn about each member that this node dialed and found in another recovery epoch, even if the
    // operator chose to ignore that epoch. The warning explains why the member is unreachable.
    for report in alerts + dialed where !shown.contains(report.cluster) {
      shown.append(report.cluster)
      found.append(
        NodeCondition(report.source == .incoming ? .otherEpoch : .rejected, warning(report)))
    }
    return Array(found.prefix(Limits.epochWarnings))
  }

  private func state(of epoch: ClusterID) -> RecoveryEpochReport.RecoveryEpochReaction {
    if record.dismissed.contains(epoch) { return .dismissed }
    return record.supersessions.contains { $0.epoch == epoch } ? .superseding : .seen
  }

  private func warning(_ report: RecoveryEpochMismatch) -> String {
    let (other, number) = (report.cluster, report.node.number)
    let subject =
      report.source == .incoming
      ? "was contacted by node \(number) at \(report.address)"
      : "\(StatusPhrase.rejected) node \(number)"
    let fact = "\(subject): it is in recovery \(other.epochText)"
    guard state(of: other) != .dismissed else {
      return "\(fact), which was dismissed; rejoin that node, or run kvctl member remove \(number)"
    }
    let kind = other.epoch == record.cluster.epoch ? "was recovered separately" : "has its own data"
    return "\(fact), which \(kind); decide which cluster to keep (docs/guides/RECOVERY.md), and "
      + "if it is this one, run \(other.dismissCommand)"
  }
}
