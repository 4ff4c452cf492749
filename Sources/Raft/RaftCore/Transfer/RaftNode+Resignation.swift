package import Determinism
internal import RaftTypes

// A leader that cannot commit cannot transfer leadership either, and its heartbeats keep the others
// from electing a successor. It resigns instead (pitfall 45, decision 80).
extension RaftNode {
  /// How long this leader's entries currently wait for their commit. Zero on other nodes.
  package var commitLatency: TimeSpan { role.leadership?.commitTiming.latency ?? .zero }

  /// Called once per heartbeat interval.
  mutating func checkCommitProgress() {
    let (now, commit, last) = (now, commit, log.last.index)
    role.leadership?.commitTiming.sample(commit: commit, last: last, at: now)
    guard let failed = nodeWithCommitBlockingDisk else { return }
    effects.resignedForDiskOf = failed
    resign()
  }

  /// The node whose disk keeps this leader from committing, or nil if the other voters could not
  /// commit under a new leader either (this one then stays, to serve reads). An unresponsive voter
  /// is assumed healthy, because only its link to this node may be down.
  private var nodeWithCommitBlockingDisk: NodeID? {
    let timeout = max(Limits.commitStallTimeout, settings.maxElectionTimeout * 2)
    guard case .leader(let leadership) = role, let membership,
      now >= leadership.commitTiming.advancedAt + timeout
    else { return nil }
    let waiting = max(commit.next, leadership.termStart)
    // A disk that has stored the waiting entry can still hang before followers have read it.
    let isOwnDiskStuck = log.durable < waiting || (hasFailedDisk && log.durable < log.last.index)
    func isResponsive(_ voter: NodeID) -> Bool {
      leadership.progress[voter]?.contact.map { now < $0 + settings.maxElectionTimeout } ?? false
    }
    // A follower also reports that it is unfit if it is a witness or drained. Such a node still
    // stores what it receives.
    let stuck = leadership.progress.keys.filter { peer in
      guard let progress = leadership.progress[peer], membership.isVoter(peer) else { return false }
      return isResponsive(peer) && !progress.isFit && progress.match < waiting
        && now >= (progress.storedAt ?? leadership.since) + timeout
        && !(isOwnDiskStuck && progress.isWaitingForLeaderDiskRead)
    }
    guard Quorum.tally(in: membership, { $0 != id && !stuck.contains($0) }) == .won else {
      return nil
    }
    if isOwnDiskStuck { return id }
    let own = Quorum.tally(in: membership) { $0 == id || (isResponsive($0) && !stuck.contains($0)) }
    return own == .won ? nil : stuck.first
  }

  /// Steps down without a write, and tells the best follower to campaign with the log that it has.
  /// The lease ends first, as in a transfer.
  mutating func resign() {
    isResigning = false
    guard case .leader(let leadership) = role else { return }
    let successor = bestSuccessor(leadership)
    becomeFollower(nil, in: term)
    resignedUntil = now + Limits.resignation
    guard let successor, let match = leadership.progress[successor]?.match,
      let matchTerm = log.term(at: match)
    else { return }
    send(
      .timeoutNow(TimeoutNow(lastLog: LogPosition(term: matchTerm, index: match))), to: successor)
  }
}
