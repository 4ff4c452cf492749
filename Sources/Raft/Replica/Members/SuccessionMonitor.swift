internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Tells a stopping former leader when the others no longer need it. Their election may need its
/// vote, and their first commits its disk. A follower cannot see whose acknowledgements commit an
/// entry, so it polls the others' status.
struct SuccessionMonitor: Sendable {
  private let began: Instant
  private var lastReports = SortedMap<NodeID, Instant>()
  private var haveOthersCommitted = false
  private(set) var nextDeadline: Instant

  init(_ node: inout ReplicaState) {
    began = node.now
    nextDeadline = node.now + node.settings.consensus.heartbeat
  }

  /// Returns whether the others have committed without this node, are too few, or took too long.
  mutating func reconcile(_ node: inout ReplicaState) -> Bool {
    let (now, timeout) = (node.now, node.settings.consensus.maxElectionTimeout)
    guard now < began + max(Limits.succession, timeout * 4) else { return true }
    let canOthersCommit = node.areOthersQuorum { now < (lastReports[$0] ?? began) + timeout }
    if haveOthersCommitted || !canOthersCommit {
      // The new term's first entry settles the writes that this node had in progress.
      if now >= began + timeout || (node.core.leader != nil && node.hasAppliedInTerm) {
        return true
      }
    }
    guard now >= nextDeadline else { return false }
    nextDeadline = now + node.settings.consensus.heartbeat
    // Every status reply counts, so the request needs no ID of its own.
    let request = PeerRPCMessage(id: 0, bytes: NodeStatusReport.query)
    for peer in node.otherMembers { node.send(.statusRequest(request), to: peer) }
    return false
  }

  mutating func receive(_ report: NodeStatusReport, _ node: inout ReplicaState) {
    lastReports[report.status.id] = node.now
    guard report.status.role == .leader, report.status.term >= node.core.term else { return }
    if node.areOthersQuorum(report.upToDateVoters.contains) { haveOthersCommitted = true }
  }
}

extension ReplicaState {
  func areOthersQuorum(_ isIncluded: (NodeID) -> Bool) -> Bool {
    guard let membership = core.membership else { return false }
    return Quorum.tally(in: membership) { $0 != settings.id && isIncluded($0) } == .won
  }
}
