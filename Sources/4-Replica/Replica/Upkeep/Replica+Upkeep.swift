internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

// What the leader proposes by itself, because its time has come.
extension Replica {
  /// The ticket of such proposals; call tickets start at 2^32.
  private static let upkeepTicket: Ticket = 2

  mutating func passUpkeep() {
    store.freeDropped()
    history.pass(store.revision, at: now)
    passLeases()
    guard mayPropose else { return }
    if let revision = history.compaction(
      revision: store.revision, oldest: store.oldestRevision, at: now)
    {
      propose(.compact(revision))
    } else if now >= nextPassage {
      propose(.timePasses)
    }
  }

  /// Before whatever else the turn proposes: renewals count from what the log says of the clock.
  private mutating func passLeases() {
    let keepsLeases = mayEndLeases
    guard leaseClock.pass(keepsLeases ? store.leaseClock : nil, at: now) else { return }
    let clock = leaseClock.tell()
    let ended = store.leasesDue(at: clock)
    leaseClock.hasMore = store.hasLeasesDue(at: clock)
    let command = ownCommand(.lease(.pass(clock: clock, ended: ended)))
    proposals.insert(Proposal(ticket: Self.upkeepTicket, payload: .command(command)), at: 0)
  }

  /// What the log has not heard of the leases' clock does not count: renewals would begin in the
  /// past, and end early.
  mutating func upkeepWasRefused(_ ticket: Ticket) {
    if ticket == Self.upkeepTicket {
      leaseClock = LeaseClock()
      passLeases()
    }
  }

  private var mayEndLeases: Bool {
    guard case .leader(let leadership) = core.role, !isStopping else { return false }
    return store.appliedIndex >= leadership.termStart
  }

  /// While it hands over, all proposals wait, and what they are to change stays due: it would make
  /// one after the other, without a pause.
  private var mayPropose: Bool { core.takesProposals && !isStopping }

  private mutating func propose(_ operation: Command.Operation) {
    proposals.append(
      Proposal(ticket: Self.upkeepTicket, payload: .command(ownCommand(operation))))
  }

  var nextUpkeep: Instant {
    guard core.isLeader, !isStopping else { return .distantFuture }
    guard mayPropose else { return leaseClock.nextDeadline }
    return min(
      nextPassage, leaseClock.nextDeadline,
      history.nextDeadline(revision: store.revision, oldest: store.oldestRevision))
  }

  /// When something in the state ends that waits for log time, which moves only with entries. While
  /// one is under way it takes the time along.
  private var nextPassage: Instant {
    guard let due = store.nextDue, core.log.last.index == store.appliedIndex else {
      return .distantFuture
    }
    return lastApplied + .milliseconds(due.milliseconds - store.appliedTime.milliseconds)
  }
}
