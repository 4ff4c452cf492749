internal import Determinism
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import Replica

/// Checks that a node discards the tail of its log only when that is safe. It is safe if a leader
/// overwrites the tail. Otherwise, the first discarded entry must be corrupt, and enough other
/// voters to form a majority must have reported that they lack it. A torn write may also be
/// discarded if it is uncommitted and every other voter lacks it or requests it too (decision 25).
struct LogTruncationChecker {
  private var absentOnPeers = SortedMap<LogPosition, [NodeID]>()
  private var corruptOnPeers = SortedMap<LogPosition, [NodeID]>()
  /// The first discarded index. The entries remain on disk until they are overwritten.
  private(set) var discardedFrom: LogIndex?
  /// The latest term in which the node knew of a leader. The node's reports of missing entries may
  /// be out of date, because that leader may have sent the entries since.
  private(set) var lastTermWithLeader = Term.zero

  /// Records which entries the peers request, and which they report as missing in their log repair
  /// replies. A reply counts only if its term is greater than the term that this node had before
  /// the current event-loop iteration (`old`).
  mutating func record(_ inputs: [ReplicaInput], _ old: ObservedNodeState) {
    for input in inputs {
      guard case .frame(.raft(let envelope), let peer) = input else { continue }
      if case .repairRequest(let request) = envelope.message {
        Self.add(peer, to: &corruptOnPeers, at: request.wanted)
      } else if case .repairReply(let reply) = envelope.message, envelope.term > old.term {
        Self.add(peer, to: &absentOnPeers, at: reply.absent)
      }
    }
  }

  private static func add(
    _ peer: NodeID, to peers: inout SortedMap<LogPosition, [NodeID]>, at positions: [LogPosition]
  ) {
    for position in positions {
      let known = peers[position] ?? []
      if !known.contains(peer) { peers[position] = known + [peer] }
    }
  }

  /// Checks that any log truncation by node `id` in this iteration was justified.
  /// - Parameter membership: Returns the configuration at an index.
  mutating func check(
    _ old: ObservedNodeState, _ new: ObservedNodeState, _ effects: ReplicaEffects, of id: NodeID,
    isCommitted: (LogPosition) -> Bool, membership: (LogIndex) -> Membership?
  ) throws(SimulationViolation) {
    if new.leader != nil { lastTermWithLeader = new.term }
    if let voided = discardedFrom, new.last.index >= voided { discardedFrom = nil }
    guard new.last.index < old.last.index, !effects.storage.contains(where: \.replacesEntries)
    else { return }
    let first = new.last.index.next
    let denied = absentOnPeers.keys.filter { $0.index == first }
    let others = denied.flatMap { absentOnPeers[$0] ?? [] }.filter { $0 != id }
    let violation = SimulationViolation(
      "\(id) gives its log up from \(first) on, denied by \(others)")
    guard old.hasCorruptEntries, first > old.commit, let voterSets = membership(first)?.voterSets
    else { throw violation }
    guard let discarded = effects.discarded else {
      throw SimulationViolation("\(id) gives its log up from \(first) on, and does not report it")
    }
    if discarded.reason == .torn {
      let torn = discarded.first
      let lacking = [id] + others + (corruptOnPeers[torn] ?? [])
      guard torn.index == first, !isCommitted(torn), voterSets.joined().allSatisfy(lacking.contains)
      else {
        throw SimulationViolation(
          "\(id) discards \(torn) as torn: it is committed, or only \(lacking) lack it")
      }
    } else if !voterSets.allSatisfy({ $0.count(where: others.contains) > $0.count / 2 }) {
      throw violation
    }
    discardedFrom = first
  }
}

extension ReplicaEffects {
  fileprivate var discarded: DiscardedEntries? {
    for case .discarded(let entries) in events { return entries }
    return nil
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
