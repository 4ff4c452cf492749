internal import Determinism
internal import RaftTypes

// Advances the commit index and delivers committed entries (§5.3, §5.4.2).
extension RaftNode {
  /// Commits the highest entry that a quorum has stored durably, provided that it is from the
  /// current term. Entries of older terms are only committed indirectly (Figure 8, pitfall 1). The
  /// leader's own copy counts only once it is synced (pitfall 12), and only if the leader is a
  /// voter (pitfall 11).
  mutating func advanceCommitByCounting() {
    guard case .leader(let leadership) = role, let membership else { return }
    let reached = Quorum.reached(in: membership) { voter in
      voter == id ? log.durable : leadership.progress[voter]?.match ?? .zero
    }
    guard reached > commit, log.term(at: reached) == term else { return }
    advanceCommit(to: reached)
    if leaseFrom == nil { renewLease() }
  }

  /// Advances the commit index, which never decreases or passes the end of the log.
  mutating func advanceCommit(to index: LogIndex) {
    commit = max(commit, min(index, log.last.index))
    noteCommitted(commit)
  }

  /// Delivers newly committed entries to the state machine in order, stopping at the first entry
  /// whose body is not in memory.
  mutating func deliverCommitted() {
    guard handedOut < commit, isStateValid, !holdsBackEntries else { return }
    // The loop ends at the first entry that is not in memory. If the entry was evicted,
    // `readBackEntriesToApply` requests it from disk.
    while handedOut < commit, deliver(entriesToApply()) || deliver(readBackEntriesToApply()) {}
  }

  private func entriesToApply() -> [Entry] {
    log.entries(from: handedOut.next, through: commit, limit: .max)
  }

  /// - Parameter entries: The committed entries that follow the last delivered one.
  /// - Returns: False if `entries` is empty.
  private mutating func deliver(_ entries: [Entry]) -> Bool {
    guard let last = entries.last else { return false }
    handedOut = last.index
    effects.committed.append(contentsOf: entries)
    if role.leadership != nil {
      let currentTermBytes = entries.reduce(0) { $1.term == term ? $0 + $1.weight : $0 }
      role.leadership?.uncommittedBytes -= currentTermBytes
    }
    return true
  }
}
