internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

/// Checks that a node discards the tail of its log only when that is safe. It is safe if a leader
/// overwrites the tail. Otherwise, the first discarded entry must be corrupt, and enough other
/// voters to form a majority must have reported that they lack it (decision 25).
struct LogTruncationChecker {
  private var absentOnPeers = SortedMap<LogPosition, [NodeID]>()
  /// The first discarded index. The entries remain on disk until they are overwritten.
  private(set) var discardedFrom: LogIndex?
  /// The latest term in which the node knew of a leader. The node's reports of missing entries may
  /// be out of date, because that leader may have sent the entries since.
  private(set) var lastTermWithLeader = Term.zero

  /// Records which entries the peers report as missing in their log repair replies. A reply counts
  /// only if its term is greater than the term that this node had before the current event-loop
  /// iteration (`old`).
  mutating func record(_ inputs: [ReplicaInput], _ old: ObservedNodeState) {
    for input in inputs {
      guard case .frame(.raft(let envelope), let peer) = input, envelope.term > old.term,
        case .repairReply(let reply) = envelope.message
      else { continue }
      for position in reply.absent {
        let known = absentOnPeers[position] ?? []
        if !known.contains(peer) { absentOnPeers[position] = known + [peer] }
      }
    }
  }

  /// Checks that any log truncation by node `id` in this iteration was justified.
  /// - Parameter membership: Returns the configuration at an index.
  mutating func check(
    _ old: ObservedNodeState, _ new: ObservedNodeState, _ jobs: [StorageJob], of id: NodeID,
    membership: (LogIndex) -> Membership?
  ) throws(SimulationViolation) {
    if new.leader != nil { lastTermWithLeader = new.term }
    if let voided = discardedFrom, new.last.index >= voided { discardedFrom = nil }
    guard new.last.index < old.last.index, !jobs.contains(where: \.replacesEntries) else { return }
    let first = new.last.index.next
    let denied = absentOnPeers.keys.filter { $0.index == first }
    let others = denied.flatMap { absentOnPeers[$0] ?? [] }.filter { $0 != id }
    guard old.hasCorruptEntries, first > old.commit, let membership = membership(first),
      membership.voterSets.allSatisfy({ voterSet in
        voterSet.count { others.contains($0) } > voterSet.count / 2
      })
    else {
      throw SimulationViolation("\(id) gives its log up from \(first) on, denied by \(others)")
    }
    discardedFrom = first
  }
}

extension StorageJob {
  fileprivate var replacesEntries: Bool {
    guard case .log(let write) = self else { return false }
    switch write.change {
    case .append, .reset: return true
    case .fill: return false
    }
  }
}
