internal import Determinism
public import RaftTypes

// Tracks, on the leader, which voters are up to date and how many failures the cluster can
// tolerate.
extension RaftNode {
  /// The voters that are up to date: they respond, have a valid state machine, and store every
  /// entry that was committed an election timeout ago. A voter that has stopped making progress is
  /// excluded even if it lacks only a few entries. Empty if this node is not the leader.
  public var votersInStep: [NodeID] {
    guard case .leader(let leadership) = role, let membership else { return [] }
    return membership.members.keys.filter { peer in
      // A new disk can store entries before the configuration has it, but cannot vote.
      guard membership.isVoter(peer), changedDisks[peer] == nil else { return false }
      if peer == id { return log.durable >= leadership.lagThreshold.requiredIndex }
      guard let progress = leadership.progress[peer], let contact = progress.contact else {
        return false
      }
      // A follower may reconnect with a rolled-back disk, so it must acknowledge an append before
      // it counts.
      return now < contact + settings.maxElectionTimeout && !progress.isUnconfirmed
        && !progress.needsState
        && progress.match >= leadership.lagThreshold.requiredIndex
    }
  }

  /// The number of additional voter failures that the cluster can tolerate and still commit
  /// entries. Zero if this node is not the leader.
  public var spareVoters: Int {
    guard let membership else { return 0 }
    return Quorum.spare(in: membership, votersInStep.contains)
  }

  /// Advances the index that followers must reach to count as up to date. Called once per heartbeat
  /// interval.
  mutating func updateLagThreshold() {
    let (now, commit, interval) = (now, commit, settings.minElectionTimeout)
    role.leadership?.lagThreshold.advance(commit, at: now, every: interval)
  }
}

/// The log index that a follower must have reached to count as up to date.
struct LagThreshold: Hashable, Sendable {
  /// The commit index as of one to two election timeouts ago, but at least the index of the term's
  /// first entry.
  private(set) var requiredIndex: LogIndex
  private var next: LogIndex
  private var since: Instant

  init(termStart: LogIndex, at now: Instant) {
    requiredIndex = termStart
    next = termStart
    since = now
  }

  mutating func advance(_ commit: LogIndex, at now: Instant, every interval: TimeSpan) {
    guard now >= since + interval else { return }
    requiredIndex = next
    next = max(next, commit)
    since = now
  }
}
