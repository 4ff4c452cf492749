internal import Determinism
internal import RaftTypes

// Repairs log records that are found corrupt on disk while the node is running and that are no
// longer in memory. Intact copies are fetched from another member. The node needs these records
// only to replay the log or at its next startup.
extension RaftNode {
  /// The delay between repair requests. Entries compacted in the meantime need no repair.
  private var repairRetryInterval: TimeSpan { settings.maxElectionTimeout * 10 }

  mutating func recordCorruption(of positions: [LogPosition]) {
    for position in positions where log.slot(at: position.index) == .onDisk(position) {
      corruptEntries[position.index] = position.term
    }
    repairRequestedAt = nil
  }

  /// Requests intact copies of corrupt entries. A follower asks its leader, and a leader asks
  /// followers whose match index covers the entries. Other nodes are not asked, because a node that
  /// lacks the entries might raise its term before reporting that (see `prepareDenial`).
  mutating func repairCorruptEntries() {
    guard !corruptEntries.isEmpty,
      repairRequestedAt.map({ now >= $0 + repairRetryInterval }) ?? true
    else { return }
    corruptEntries.removeAll { log.slot(at: $0) != .onDisk(LogPosition(term: $1, index: $0)) }
    guard let first = corruptEntries.keys.first else { return }
    let peers: [NodeID] =
      switch role {
      case .follower(let follower): follower.leader.map { [$0] } ?? []
      case .preCandidate, .candidate: []
      case .leader(let leadership):
        leadership.progress.keys.filter {
          leadership.progress[$0].map { $0.match >= first } ?? false
        }
      }
    guard !peers.isEmpty else { return }
    repairRequestedAt = now
    for peer in peers { requestCorruptEntries(from: peer) }
  }

  private mutating func requestCorruptEntries(from peer: NodeID) {
    let known = role.leadership?.progress[peer]?.match ?? log.last.index
    let wanted = corruptEntries.keys.prefix { $0 <= known }.prefix(RepairRequest.maxPositions)
      .compactMap {
        index in
        corruptEntries[index].map { LogPosition(term: $0, index: index) }
      }
    if !wanted.isEmpty { send(.repairRequest(RepairRequest(wanted: wanted)), to: peer) }
  }

  /// Stores the requested entries from a repair reply and requests the remainder.
  mutating func restore(from reply: RepairReply, of peer: NodeID) {
    let received = reply.entries.filter {
      corruptEntries[$0.index] == $0.term && log.slot(at: $0.index) == .onDisk($0.position)
    }
    guard !received.isEmpty else { return }
    for entry in received { corruptEntries.remove(entry.index) }
    effects.restored += received
    requestCorruptEntries(from: peer)
  }
}
