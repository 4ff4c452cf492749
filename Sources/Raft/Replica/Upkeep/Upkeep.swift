internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// What the leader proposes by itself when its time has come: lease expiry, compaction, and entries
/// that only advance the log's time.
struct Upkeep: Sendable {
  private var history: HistoryKeeping
  private var leaseClock = LeaseClock()
  private var lastApplied: Instant

  init(_ limit: HistoryLimit, at now: Instant) {
    history = HistoryKeeping(limit)
    lastApplied = now
  }

  mutating func noteApplied(at now: Instant) { lastApplied = now }

  mutating func passDeadlines(_ node: inout ReplicaState) {
    node.store.freeDropped()
    history.pass(node.store.revision, at: node.now)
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

  /// Goes before the step's other proposals, because renewals count from the clock in the log.
  private mutating func expireLeases(_ node: inout ReplicaState) {
    let isResponsible = node.isEstablishedLeader && !node.isStopping
    let applied = isResponsible ? node.store.leaseClock : nil
    let isPaused = applied.map { blocksRenewals(leasesAt: $0, &node) } ?? false
    guard leaseClock.pass(applied, at: node.now, isPaused: isPaused) else { return }
    let clock = leaseClock.tell()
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
  mutating func wasRejected(_ ticket: Ticket, _ node: inout ReplicaState) {
    guard ticket == ReplicaState.ownTicket else { return }
    leaseClock = LeaseClock()
    expireLeases(&node)
  }

  /// During a leadership transfer proposals wait, and what they would change stays due. The leader
  /// would make one after the other, without a pause.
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

  /// When something expires by log time, which moves only with entries. An entry in flight moves
  /// it.
  private func nextExpiry(_ node: inout ReplicaState) -> Instant {
    guard let due = node.store.nextDue, node.core.log.last.index == node.store.appliedIndex else {
      return .distantFuture
    }
    return lastApplied + .milliseconds(due.milliseconds - node.store.appliedTime.milliseconds)
  }
}
