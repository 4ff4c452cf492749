internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// The leader's periodic proposals: lease expiry, compaction, and entries that only advance log
/// time.
struct StoreMaintenance: Sendable {
  private var history: CompactionScheduler
  private var leaseClock = LeaseClock()
  private var lastApplied: Instant

  init(_ limit: HistoryLimit, at now: Instant) {
    history = CompactionScheduler(limit)
    lastApplied = now
  }

  mutating func noteApplied(at now: Instant) { lastApplied = now }

  mutating func handleDeadlines(_ node: inout ReplicaState) {
    node.store.freeDropped()
    history.record(node.store.revision, at: node.now)
    expireLeases(&node)
    guard mayPropose(&node) else { return }
    if let revision = history.compaction(
      revision: node.store.revision, oldest: node.store.oldestRevision, at: node.now)
    {
      node.propose(.compact(revision))
    } else if node.now >= nextExpiry(&node) {
      node.propose(.timePasses)
    }
  }

  /// The clock entry precedes the step's other proposals, because renewals count from the clock
  /// value in the log.
  private mutating func expireLeases(_ node: inout ReplicaState) {
    let isResponsible = node.isEstablishedLeader && !node.isStopping
    let applied = isResponsible ? node.store.leaseClock : nil
    let isPaused = applied.map { blocksRenewals(leasesAt: $0, &node) } ?? false
    guard leaseClock.advance(applied, at: node.now, isPaused: isPaused) else { return }
    let clock = leaseClock.takeReading()
    let ended = node.store.leasesDue(at: clock)
    leaseClock.hasMore = node.store.hasLeasesDue(at: clock)
    node.queue.proposals.insert(node.ownProposal(.lease(.pass(clock: clock, ended: ended))), at: 0)
  }

  /// A leader with a full disk rejects renewals. If the followers' disks are full or stuck instead,
  /// renewals wait uncommitted, like the clock's own entries, and their clients send no further
  /// ones.
  private func blocksRenewals(leasesAt clock: UInt64, _ node: inout ReplicaState) -> Bool {
    node.diskIsFull
      || leaseClock.isFarAhead(of: clock) && node.core.commit < node.core.log.last.index
  }

  /// Time that did not reach the log must not count: renewals would start in the past, and their
  /// leases would expire early.
  mutating func wasRejected(_ requestID: RequestID, _ node: inout ReplicaState) {
    guard requestID == ReplicaState.internalRequestID else { return }
    leaseClock = LeaseClock()
    expireLeases(&node)
  }

  /// Proposals are parked during a leadership transfer, so the work would stay due and be proposed
  /// again in a busy loop.
  private func mayPropose(_ node: inout ReplicaState) -> Bool {
    node.core.takesProposals && !node.isStopping
  }

  func nextDeadline(_ node: inout ReplicaState) -> Instant {
    guard node.core.isLeader, !node.isStopping else { return .distantFuture }
    guard mayPropose(&node) else { return leaseClock.nextDeadline }
    return min(
      nextExpiry(&node), leaseClock.nextDeadline,
      history.nextDeadline(revision: node.store.revision, oldest: node.store.oldestRevision))
  }

  /// When the next item expires by log time, which advances only with entries. No deadline is
  /// needed while an entry is in flight.
  private func nextExpiry(_ node: inout ReplicaState) -> Instant {
    guard let due = node.store.nextDue, node.core.log.last.index == node.store.appliedIndex else {
      return .distantFuture
    }
    return lastApplied + .milliseconds(due.milliseconds - node.store.appliedTime.milliseconds)
  }
}
