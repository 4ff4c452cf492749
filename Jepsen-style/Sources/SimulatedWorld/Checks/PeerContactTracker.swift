internal import Determinism
internal import RaftTypes

/// Tracks when a node last received messages from its leader or followers. Times are measured by
/// the node's own boot clock, and are kept across restarts.
struct PeerContactTracker {
  /// The term of the leader being followed, and the time of its last message.
  private(set) var followed: (term: Term, at: Instant)?
  /// The term and time of the last message from a leader. Unlike `followed`, this is not cleared
  /// when the leader is lost.
  private(set) var lastLeaderContact: (term: Term, at: Instant)?
  /// The time of each peer's last response while this node led `ledTerm`.
  private(set) var responseTimes: [Instant?] = []
  private var ledTerm = Term.zero
  /// The send time of each heartbeat round in `ledTerm`, oldest first, in simulation time.
  private var rounds: [Instant] = []
  /// The latest heartbeat round that each peer has acknowledged.
  private var acknowledgedRounds: [UInt64] = []

  /// The current voters, and when that set was first observed.
  private var knownVoters: (voters: [NodeID], since: Instant)?

  mutating func recordLeaderContact(in term: Term, at now: Instant) {
    followed = (term, now)
    lastLeaderContact = (term, now)
  }

  /// Records that the leader is gone, so the node may vote without waiting for a timeout.
  mutating func clearLeader() { followed = nil }

  /// Resets the per-term state when the node starts leading a new term.
  mutating func recordLeadership(_ term: Term, of nodeCount: Int, at now: Instant) {
    guard term != ledTerm else { return }
    ledTerm = term
    responseTimes = Array(repeating: now, count: nodeCount)
    acknowledgedRounds = Array(repeating: 0, count: nodeCount)
    rounds = []
  }

  mutating func recordResponse(_ index: Int, at now: Instant) {
    if responseTimes.indices.contains(index) { responseTimes[index] = now }
  }

  mutating func recordHeartbeat(_ round: UInt64, at now: Instant) {
    while UInt64(rounds.count) < round { rounds.append(now) }
  }

  mutating func recordResponse(_ index: Int, round: UInt64) {
    if acknowledgedRounds.indices.contains(index) {
      acknowledgedRounds[index] = max(acknowledgedRounds[index], round)
    }
  }

  /// The send time of the latest heartbeat round that a majority of `voters` acknowledged. Nil if
  /// this node alone is a majority.
  func lastConfirmedRoundTime(by voters: [NodeID], for own: NodeID) -> Instant? {
    let others = voters.filter { $0 != own }
      .map { nodeIndex($0).map { acknowledgedRounds[$0] } ?? 0 }.sorted(by: >)
    let needed = voters.count / 2 + (voters.contains(own) ? 0 : 1)
    guard needed > 0 else { return nil }
    let round = others.count < needed ? 0 : Int(others[needed - 1])
    return rounds.indices.contains(round - 1) ? rounds[round - 1] : Instant(nanoseconds: 0)
  }

  /// Returns the latest time T such that a majority of `voters` has responded at or after T.
  /// Returns nil if this node alone is a majority or too few voters have responded.
  func lastQuorumContact(of voters: [NodeID], by own: NodeID) -> Instant? {
    let others = voters.filter { $0 != own }
      .compactMap { nodeIndex($0).flatMap { responseTimes[$0] } }.sorted(by: >)
    let needed = voters.count / 2 + (voters.contains(own) ? 0 : 1)
    return needed == 0 || others.count < needed ? nil : others[needed - 1]
  }

  /// Records the voter set and returns the time at which that set was first observed. A newly added
  /// voter's silence is measured from that time.
  mutating func recordVoters(_ voters: [NodeID], at now: Instant) -> Instant {
    if let knownVoters, knownVoters.voters == voters { return knownVoters.since }
    knownVoters = (voters, now)
    return now
  }

  private func nodeIndex(_ id: NodeID) -> Int? {
    let index = Int(id.number) - 1
    return responseTimes.indices.contains(index) ? index : nil
  }
}
