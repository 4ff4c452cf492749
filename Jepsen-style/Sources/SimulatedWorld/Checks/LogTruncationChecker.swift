internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

/// Checks that a node truncates its log without replacement only from a corrupt entry, and only
/// after a majority, not counting itself, has reported that entry absent (decision 25).
struct LogTruncationChecker {
  private var absentOnPeers = SortedMap<LogPosition, [NodeID]>()
  /// The first discarded index. The entries remain on disk until they are overwritten.
  private(set) var discardedFrom: LogIndex?
  /// The latest term in which the node had a leader, which may have sent entries that the node had
  /// reported absent.
  private(set) var lastTermWithLeader = Term.zero

  /// Records the repair replies among an iteration's inputs. A reply counts only if its term is
  /// greater than the requester's term in `old`.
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
