internal import Determinism
public import RaftTypes

// Who could stand in for a voter that fails: only a leader can tell, and only of its followers.
extension RaftNode {
  /// On a leader: the voters that answer it, whose state is sound, and whose disks have everything
  /// that was committed an election timeout ago. Whoever stands still is not among them, however
  /// little it lacks; under load a follower may lag by that time. Empty elsewhere.
  public var votersInStep: [NodeID] {
    guard case .leader(let leadership) = role, let membership else { return [] }
    return membership.members.keys.filter { peer in
      guard membership.isVoter(peer) else { return false }
      if peer == id { return log.durable >= leadership.pace.due }
      guard let progress = leadership.progress[peer], let contact = progress.contact else {
        return false
      }
      // After a break it may be another copy of its disk that comes back: it answers first.
      return now < contact + settings.electionMost && !progress.isUnproven && !progress.needsState
        && progress.match >= leadership.pace.due
    }
  }

  /// On a leader: how many more voters may fail before nothing can be committed; elsewhere 0.
  public var spareVoters: Int {
    guard let membership else { return 0 }
    return Quorum.spare(in: membership, votersInStep.contains)
  }

  /// Called once a heartbeat.
  mutating func keepPace() {
    let (now, commit, span) = (now, commit, settings.electionLeast)
    role.leadership?.pace.pass(commit, at: now, every: span)
  }
}

/// What a follower must have by now to count as one that keeps up.
struct Pace: Hashable, Sendable {
  /// What was committed between one and two spans ago, and this term's first entry at least.
  private(set) var due: LogIndex
  private var next: LogIndex
  private var since: Instant

  init(termStart: LogIndex, at now: Instant) {
    due = termStart
    next = termStart
    since = now
  }

  mutating func pass(_ commit: LogIndex, at now: Instant, every span: TimeSpan) {
    guard now >= since + span else { return }
    due = next
    next = max(next, commit)
    since = now
  }
}
