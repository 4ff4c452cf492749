internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica

/// A replica's observable state between two event-loop iterations, used for invariant checks.
///
/// The initializer takes the replica `inout` only to avoid copying a large value. It does not
/// mutate it.
struct ObservedNodeState {
  let term: Term
  let vote: NodeID?
  let commit: LogIndex
  let applied: LogIndex
  let last: LogPosition
  /// The position just before the log's first entry.
  let base: LogPosition
  let snapshot: LogPosition?
  let isLeader: Bool
  let leader: NodeID?
  let holdsAddress: Bool
  let nextDeadline: Instant
  /// The start of the leader lease, or nil if the node has none.
  let leaseFrom: Instant?
  /// Whether the log has entries with lost payloads. Such a node must not become a candidate.
  let hasCorruptEntries: Bool
  /// Whether the state machine can be trusted. If not, the node waits for a snapshot from a peer.
  let isStateValid: Bool
  let isRewound: Bool
  /// The number of lease reads served since the process started.
  let leaseReads: UInt64
  private let handedOut: LogIndex
  private let backlog: Int

  init(_ replica: inout Replica, nextDeadline: Instant) {
    // Read stored properties where possible, for speed: calling a computed property across modules
    // copies the whole `RaftNode` value.
    term = replica.state.core.ballot.term
    vote = replica.state.core.ballot.vote
    commit = replica.state.core.commit
    handedOut = replica.state.core.handedOut
    backlog = replica.backlog
    applied = replica.state.store.appliedIndex
    last = replica.state.core.log.last
    base = replica.state.core.log.base
    snapshot = replica.state.core.snapshot?.position
    switch replica.state.core.role {
    case .leader:
      isLeader = true
      leader = replica.state.core.id
    case .follower(let follower):
      isLeader = false
      leader = follower.leader
    case .preCandidate, .candidate:
      isLeader = false
      leader = nil
    }
    holdsAddress = replica.holdsAddress
    self.nextDeadline = nextDeadline
    leaseFrom = replica.state.core.leaseFrom
    leaseReads = replica.leaseReads
    hasCorruptEntries = !replica.state.core.log.faulty.isEmpty
    isRewound = replica.isReplayingLog
    isStateValid = replica.state.core.isStateValid
  }

  /// Checks the invariants between consecutive iterations (Raft paper, figure 3, and the replica's
  /// own ordering rules).
  func check(after old: ObservedNodeState, of id: NodeID) throws(SimulationViolation) {
    try require(term >= old.term, id, "a term only grows")
    try require(
      term > old.term || old.vote == nil || vote == old.vote, id, "a vote is not taken back")
    try require(commit >= old.commit, id, "the commit index never falls")
    // The applied index may decrease when a peer's snapshot replaces a lost or corrupt state.
    try require(
      applied >= old.applied || (isStateValid && !old.isStateValid), id,
      "nothing applied is forgotten")
    try require(
      applied.number + UInt64(backlog) == handedOut.number || !isStateValid, id,
      "what is handed out is applied or in the backlog")
    try require(
      !old.isLeader || !isLeader || term > old.term || last >= old.last, id,
      "a leader only appends (§5.3)")
    try require(!holdsAddress || isLeader, id, "who holds the address leads (pitfall 61)")
    try require(
      !holdsAddress || !old.holdsAddress || term == old.term, id,
      "the address is let go of between two terms")
  }

  private func require(_ condition: Bool, _ id: NodeID, _ rule: String) throws(SimulationViolation)
  {
    if !condition { throw SimulationViolation("\(id) in \(term): \(rule)") }
  }
}
