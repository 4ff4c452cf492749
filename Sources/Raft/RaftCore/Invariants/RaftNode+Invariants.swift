internal import Determinism
internal import RaftTypes

/// A violated Raft invariant. Tests and the simulator check for these after every step.
public struct InvariantViolation: Error, Hashable, Sendable, CustomStringConvertible {
  public let description: String
}

extension RaftNode {
  /// Checks the invariants that must hold between steps.
  public func checkInvariants() throws(InvariantViolation) {
    try require(log.base.index <= log.durable && log.durable <= log.last.index, "durable in log")
    try require(handedOut <= commit, "only committed entries are applied")
    try require(commit <= log.last.index, "the commit index lies in the log")
    try require(commit <= knownCommit, "the commit index is at most the known one")
    try require(log.base.index <= handedOut, "only applied entries are compacted")
    try require(
      log.evictedThrough <= max(log.durable, log.unloadedThrough), "what left memory is on the disk"
    )
    try require(
      log.evictedThrough <= max(commit, log.unloadedThrough), "what left memory is chosen")
    try require(
      log.base.index <= (snapshot?.position.index ?? .zero) || !isStateValid,
      "a snapshot covers what is compacted")
    try require(!isForked, "no leader contradicts a committed entry")
    try require(log.last.term <= term, "no entry of a later term")
    try require(log.faulty.allSatisfy { $0 > log.durable }, "a faulty slot is not durable")
    try require(
      (durableHardState.term, durableHardState.vote == nil ? 0 : 1) <= (
        ballot.term, ballot.vote == nil ? 0 : 1
      ), "the disk promises no more than the node")
    if case .leader(let leadership) = role { try checkLeader(leadership) }
    if case .candidate(let campaign) = role {
      try require(ballot.vote == id && campaign.candidacy == term, "a candidate voted for itself")
    }
  }

  private func checkLeader(_ leadership: CopyOnWriteBox<LeaderState>) throws(InvariantViolation) {
    try require(ballot.vote == id && durableHardState == ballot, "a leader's own vote is durable")
    try require(log.faulty.isEmpty, "a leader has every entry's body")
    try require(isStateValid, "a leader's state can be trusted")
    try require(log.term(at: leadership.termStart) ?? term == term, "the term starts with its own")
    try require(
      leadership.rounds.confirmed <= leadership.rounds.newest, "only sent rounds are confirmed")
    for (peer, progress) in leadership.progress {
      try require(peer != id, "a leader is not its own follower")
      try require(progress.match <= log.last.index, "a follower matches only what exists")
      switch progress.flow {
      case .probing(let probing):
        try require(probing.next > progress.match, "the next entry lies behind the match")
      case .replicating(let pipeline):
        try require(pipeline.next > progress.match, "the next entry lies behind the match")
        try require(
          pipeline.bytes == pipeline.flights.reduce(0) { $0 + $1.bytes }, "the window adds up")
      case .snapshotting(let transfer):
        try require(
          transfer.snapshot.position.index > progress.match || progress.needsState,
          "a snapshot brings something")
      }
    }
  }

  /// Checks the invariants that relate this state to the previous one.
  public func checkTransition(from old: RaftNode) throws(InvariantViolation) {
    try require(term >= old.term, "a term only grows")
    try require(
      term > old.term || old.ballot.vote == nil || ballot.vote == old.ballot.vote,
      "a vote is never taken back")
    try require(commit >= old.commit, "the commit index never falls")
    try require(
      handedOut >= old.handedOut || (isStateValid && !old.isStateValid),
      "nothing is applied twice")
    try require(logTime >= old.logTime, "log time never falls")
    if case .leader = role, case .leader = old.role, term == old.term {
      try require(log.last >= old.log.last, "a leader only appends (§5.3)")
    }
    if case .leader = role, term == old.term, case .follower = old.role {
      throw InvariantViolation(
        description: "n\(id.number): a follower became leader without a term")
    }
  }

  private func require(_ holds: Bool, _ rule: String) throws(InvariantViolation) {
    if !holds { throw InvariantViolation(description: "\(id) in \(term): \(rule)") }
  }
}
