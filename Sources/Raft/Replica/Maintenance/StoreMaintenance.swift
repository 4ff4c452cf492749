internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// Proposes the leader's own log entries, which raise an outdated feature level, expire leases,
/// compact the history, or only carry a timestamp that advances the store's time.
struct StoreMaintenance: Sendable {
  private var history: CompactionScheduler
  private var leaseClock = LeaseClock()
  private var lastApplied: Instant

  init(_ limit: HistoryRetentionLimit, at now: Instant) {
    history = CompactionScheduler(limit)
    lastApplied = now
  }

  mutating func noteApplied(at now: Instant) { lastApplied = now }

  mutating func handleDeadlines(_ node: inout ReplicaState) {
    node.store.freeDropped()
    history.record(node.store.revision, at: node.now)
    node.shortage.observe(
      revision: node.store.revision, oldest: node.store.oldestRevision, at: node.now)
    expireLeases(&node)
    guard mayPropose(&node) else { return }
    if !node.isLive {
      guard isIdle(&node) else { return }
      node.queue.proposals.append(
        Proposal(ticket: ReplicaState.internalRequestID, payload: .level(.oldestLive)))
    } else if let revision = history.compaction(
      revision: node.store.revision, oldest: node.store.oldestRevision, at: node.now)
    {
      node.propose(.compact(revision))
    } else if node.shortage.isShort,
      let revision = node.shortage.compaction(
        of: node.store, isFull: node.isMemoryLow, at: node.now)
    {
      node.propose(.compact(revision))
    } else if node.now >= nextExpiry(&node) {
      node.propose(.timePasses)
    }
  }

  /// Proposes an entry that advances the lease clock and revokes expired leases. It is queued ahead
  /// of the other proposals, because a renewal's TTL starts at the latest clock value in the log.
  private mutating func expireLeases(_ node: inout ReplicaState) {
    let applied = node.isEstablishedLeader ? node.store.leaseClock : nil
    let isPaused = applied.map { blocksRenewals(leasesAt: $0, &node) } ?? false
    guard leaseClock.advance(applied, at: node.now, isPaused: isPaused) else { return }
    let clock = leaseClock.takeReading()
    let ended = node.store.leasesDue(at: clock)
    leaseClock.hasMoreExpiredLeases = node.store.hasLeasesDue(at: clock)
    node.queue.proposals.insert(node.ownProposal(.lease(.pass(clock: clock, ended: ended))), at: 0)
  }

  /// Whether clients currently cannot renew leases, so that the lease clock must pause. A leader
  /// with a full disk rejects renewals. If the followers' disks are full or hung, renewals stay
  /// uncommitted, which shows as a backlog of uncommitted clock updates.
  private func blocksRenewals(leasesAt clock: UInt64, _ node: inout ReplicaState) -> Bool {
    node.diskIsFull
      || leaseClock.isFarAhead(of: clock) && node.core.commit < node.core.log.last.index
  }

  /// Resets the lease clock after an internal proposal was rejected. A renewed lease's TTL starts
  /// at the clock value in the log. Without the reset, the leader's clock would be ahead of that
  /// value and leases would expire early.
  mutating func wasRejected(_ requestID: RequestID, _ node: inout ReplicaState) {
    guard requestID == ReplicaState.internalRequestID else { return }
    leaseClock = LeaseClock()
    expireLeases(&node)
  }

  /// Whether maintenance commands may be proposed now. False during a leadership transfer: a
  /// proposal would be queued without taking effect, so the same command would be proposed again in
  /// a busy loop.
  private func mayPropose(_ node: inout ReplicaState) -> Bool {
    node.core.takesProposals
  }

  /// Whether the whole log is applied. On a leader, that includes the first entry of its term.
  private func isIdle(_ node: inout ReplicaState) -> Bool {
    node.core.log.last.index == node.store.appliedIndex
  }

  func nextDeadline(_ node: inout ReplicaState) -> Instant {
    guard node.core.isLeader else { return .distantFuture }
    guard mayPropose(&node) else { return leaseClock.nextDeadline }
    guard node.isLive else { return isIdle(&node) ? node.now : .distantFuture }
    return min(
      nextExpiry(&node), leaseClock.nextDeadline,
      history.nextDeadline(revision: node.store.revision, oldest: node.store.oldestRevision))
  }

  /// Returns when to propose an entry whose only purpose is to trigger the store's next expiration.
  /// The store learns the time only from the timestamps of applied entries. Any entry will do, so
  /// none is needed while another is waiting to be applied.
  private func nextExpiry(_ node: inout ReplicaState) -> Instant {
    guard let due = node.store.nextDue, isIdle(&node) else { return .distantFuture }
    return lastApplied + .milliseconds(due.milliseconds - node.store.appliedTime.milliseconds)
  }
}
