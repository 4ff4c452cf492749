internal import Determinism
internal import RaftTypes

// When an entry is committed (§5.3, §5.4.2).
extension RaftNode {
  /// An entry is committed when a quorum holds it durably and it is of this leader's own term; the
  /// ones before it follow. Never by counting an older term's entry (Figure 8, pitfall 1). The
  /// leader counts itself only as far as its own disk has answered (pitfall 12), and not at all
  /// when it is no voter (pitfall 11).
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

  /// Gives newly committed entries to the state machine, in order, up to the first slot without its
  /// body.
  mutating func deliverCommitted() {
    guard handedOut < commit, stateIsSound, !holdsBackEntries else { return }
    // Stops at the first entry that is not in memory. By then it has been requested from storage.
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
      let own = entries.reduce(0) { $1.term == term ? $0 + $1.weight : $0 }
      role.leadership?.uncommittedBytes -= own
    }
    return true
  }
}
