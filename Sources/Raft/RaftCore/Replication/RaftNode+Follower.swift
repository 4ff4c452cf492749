internal import Determinism
internal import RaftTypes

// The follower's side of log replication (§5.3).
extension RaftNode {
  mutating func accept(_ append: Append, from leader: NodeID) {
    guard !detectFork(append) else { return }
    noteCommitted(append.commit)
    guard let (previous, entries) = uncompactedSuffix(append) else {
      // The whole append lies in the compacted, committed prefix, so there is nothing to compare or
      // truncate (pitfall 8).
      markVerified(upTo: log.base.index)
      acknowledge(upTo: log.base.index, to: leader)
      return
    }
    guard log.holds(previous) else {
      send(.appendReply(.rejected(previous: append.previous, hint: hint(previous))), to: leader)
      return
    }
    merge(entries)
    markVerified(upTo: append.last.index)
    advanceCommit(to: min(append.commit, append.last.index))
    acknowledge(upTo: append.last.index, to: leader)
  }

  /// Acknowledges newly durable entries, unless another leader has overwritten them in the meantime
  /// (pitfall 13).
  mutating func logBecameDurable(_ completion: LogWriteCompletion) {
    log.completed(completion)
    switch role {
    case .leader: advanceCommitByCounting()
    case .preCandidate, .candidate: break
    case .follower(let follower):
      guard follower.ackPending, let leader = follower.leader else { return }
      sendAcknowledgement(to: leader)
    }
  }

  var verified: LogIndex { role.follower?.verified ?? .zero }

  /// Records that the local log matches the leader's up to `index`.
  mutating func markVerified(upTo index: LogIndex) {
    let reached = max(verified, index)
    role.follower?.verified = reached
  }

  /// The part of an append that follows the compacted prefix, or nil if there is none.
  private func uncompactedSuffix(_ append: Append) -> (LogPosition, ArraySlice<Entry>)? {
    guard append.previous.index < log.base.index else {
      return (append.previous, append.entries[...])
    }
    guard append.last.index > log.base.index else { return nil }
    let skipped = log.base.index.distance(from: append.previous.index)
    precondition(
      append.entries[skipped - 1].position == log.base,
      "RaftNode \(id): leader of \(term) contradicts the committed \(log.base)")
    return (log.base, append.entries.dropFirst(skipped))
  }

  /// Merges the leader's entries into the log. Keeps matching entries, repairs corrupt ones, and
  /// truncates only where the terms conflict (pitfall 6).
  private mutating func merge(_ entries: ArraySlice<Entry>) {
    var fresh = entries
    var repaired: [Entry] = []
    while let entry = fresh.first, let slot = log.slot(at: entry.index),
      slot.position == entry.position
    {
      if case .faulty = slot { repaired.append(entry) }
      fresh.removeFirst()
    }
    if !repaired.isEmpty {
      effects.logWrites.append(log.fill(repaired))
      for entry in repaired {
        configurations.record(entry)
        logTime = max(logTime, entry.logTime)
      }
    }
    guard let first = fresh.first else { return }
    if first.index <= log.last.index {
      precondition(
        first.index > commit,
        "RaftNode \(id): leader of \(term) contradicts committed \(first.index) (commit \(commit))")
      reportDiscard(from: first.index, .replaced)
      configurations.truncate(from: first.index)
      effects.logWrites.append(log.replace(with: Array(fresh)))
    } else {
      effects.logWrites.append(log.append(Array(fresh)))
    }
    for entry in fresh { configurations.record(entry) }
    logTime = max(logTime, fresh.last?.logTime ?? logTime)
  }

  /// Returns the hint to send when rejecting an append: the last local position that could still
  /// match the leader's log, given that the leader has an entry at `previous`.
  private func hint(_ previous: LogPosition) -> LogPosition {
    let index = log.lastIndex(atMost: previous.index.previous, term: previous.term)
    return LogPosition(term: log.term(at: index) ?? log.base.term, index: index)
  }

  /// Acknowledges the part of the log that is durable and matches the leader's. If a write is in
  /// flight, the acknowledgement waits for that write (pitfall 4). With no write in flight, only a
  /// corrupt entry can keep `index` from being durable. The acknowledgement then ends just before
  /// the corrupt entry, so that the leader learns which entry to send again.
  private mutating func acknowledge(upTo index: LogIndex, to leader: NodeID) {
    role.follower?.ackPending = true
    if log.durable >= index || !log.isWriting { sendAcknowledgement(to: leader) }
  }

  mutating func sendAcknowledgement(to leader: NodeID) {
    let index = min(max(verified, commit), log.durable)
    guard index >= log.base.index, let term = log.term(at: index) else { return }
    if log.durable >= verified { role.follower?.ackPending = false }
    send(.appendReply(.accepted(durable: LogPosition(term: term, index: index))), to: leader)
  }
}
