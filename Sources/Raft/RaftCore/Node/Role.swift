public import Determinism
public import RaftTypes

/// A node's Raft role and the state specific to that role (§5.1).
public enum Role: Hashable, Sendable {
  case follower(Follower)
  case preCandidate(Campaign)
  case candidate(Campaign)
  case leader(CopyOnWriteBox<LeaderState>)
}

/// The state of a node in the follower role, which includes learners.
public struct Follower: Hashable, Sendable {
  /// The leader of the current term, if known.
  public internal(set) var leader: NodeID?
  /// The election deadline.
  public internal(set) var deadline: Instant
  /// The log is known to match the current leader's up to this index, which caps the commit index
  /// (pitfall 7).
  public internal(set) var verified: LogIndex = .zero
  /// Whether an append must still be acknowledged once its entries are durable.
  var ackPending: Bool = false
  /// Whether the leader's connection closed and the leader has sent nothing since. If so, this node
  /// may vote without waiting for the election timeout.
  var lostLeaderConnection: Bool = false
  /// Reads waiting for the leader's read index, keyed by the ID of the `ReadIndexRequest`.
  var forwardedReads: SortedMap<UInt64, ForwardedReads> = SortedMap()

  init(leader: NodeID?, deadline: Instant) {
    self.leader = leader
    self.deadline = deadline
  }
}

/// Local reads that are waiting for a read index from the leader.
struct ForwardedReads: Hashable, Sendable {
  let requestIDs: [RequestID]
  let since: Instant
}

/// The state of a candidate's election or pre-vote (§5.2, §9.6).
public struct Campaign: Hashable, Sendable {
  /// The term being contested: the current term for a candidate, the next for a pre-candidate.
  public let candidacy: Term
  /// Whether this election is part of a leadership transfer.
  public let isTransfer: Bool
  /// Whether a broken connection, rather than a timeout, triggered this election.
  let isEarly: Bool
  /// An upper bound on when this node, or any node that voted for it, last had contact with a
  /// leader.
  var lastLeaderContact: Instant
  /// The votes received so far. The node's own vote counts once it is durable.
  var votes: SortedMap<NodeID, Bool> = SortedMap()
  /// When the campaign times out and is retried. Never, while the node's own vote is being saved.
  var deadline: Instant

  init(
    candidacy: Term, isTransfer: Bool, isEarly: Bool = false, lastLeaderContact: Instant,
    deadline: Instant
  ) {
    self.candidacy = candidacy
    self.isTransfer = isTransfer
    self.isEarly = isEarly
    self.lastLeaderContact = lastLeaderContact
    self.deadline = deadline
  }
}

/// An unresolved disagreement between the state checksums that voters computed at the same
/// `snapshotMark` log entry.
struct StateChecksumConflict: Hashable, Sendable {
  let index: LogIndex
  let since: Instant
}

/// A leader's volatile state, discarded when its term ends.
public struct LeaderState: Hashable, Sendable {
  /// The index of the term's first entry. No read is served and no earlier entry is committed until
  /// it commits (§5.4.2, §8).
  public let termStart: LogIndex
  /// An upper bound, on the local clock, on when the nodes that elected this leader last had
  /// contact with an earlier leader. No earlier leader can have renewed its lease after this time,
  /// because a renewal needs an acknowledgement from at least one of those nodes.
  public let lastLeaderContact: Instant
  /// The replication progress of every other member.
  package internal(set) var progress: SortedMap<NodeID, Progress>
  /// The log index of the configuration from which `progress` was built.
  var configuration: LogIndex?
  var rounds: HeartbeatRounds
  var reads: ReadQueue
  var transfer: LeadershipTransferState
  var ownRemoval = OwnRemoval.notRequested
  /// The catch-up state of each learner that awaits promotion.
  var catchUps: SortedMap<NodeID, LearnerCatchUpTracker> = SortedMap()
  /// A requested membership change that is waiting for its liveness probe before being appended.
  var pendingChange: PendingMembershipChange?
  /// The liveness probes for configuration changes that the leader makes automatically, such as
  /// promoting a learner. Keyed by the affected member.
  var probes: SortedMap<NodeID, LivenessProbe> = SortedMap()
  /// Whether another configuration must follow, because the current one is joint or has learners
  /// awaiting promotion.
  var isTransitional = false
  /// The latest state checksum that a quorum agrees on.
  var agreed: StateChecksum?
  var checksumConflict: StateChecksumConflict?
  var lagThreshold: LagThreshold
  var commitTiming: CommitTiming
  /// Entry bytes appended but not committed.
  var uncommittedBytes = 0
  /// When this node became leader. The first quorum check measures from this time.
  let since: Instant
  /// The time of the last quorum check.
  var checkedAt: Instant

  init(
    termStart: LogIndex, lastLeaderContact: Instant, progress: SortedMap<NodeID, Progress>,
    at now: Instant
  ) {
    self.termStart = termStart
    self.lastLeaderContact = lastLeaderContact
    self.progress = progress
    self.since = now
    checkedAt = now
    rounds = HeartbeatRounds(at: now)
    lagThreshold = LagThreshold(termStart: termStart, at: now)
    commitTiming = CommitTiming(at: now)
    reads = ReadQueue()
    transfer = .none
  }
}

extension Role {
  /// The index of the configuration that the leader's progress map reflects.
  var progressConfigurationIndex: LogIndex? {
    if case .leader(let leadership) = self { leadership.configuration } else { nil }
  }

  /// Whether this leader has a membership change pending or in progress.
  var isTransitional: Bool {
    guard case .leader(let leadership) = self else { return false }
    return leadership.isTransitional || leadership.pendingChange != nil
  }

  /// The leader state. Mutation moves it out of the enum and back to avoid a copy-on-write copy.
  var leadership: CopyOnWriteBox<LeaderState>? {
    get { if case .leader(let leadership) = self { leadership } else { nil } }
    _modify {
      var moved: CopyOnWriteBox<LeaderState>?
      switch consume self {
      case .leader(let leadership):
        moved = consume leadership
        self = .follower(Follower(leader: nil, deadline: .distantFuture))
      case let other: self = other
      }
      defer { if let leadership = moved.take() { self = .leader(leadership) } }
      yield &moved
    }
  }

  /// The follower state, or nil in any other role.
  var follower: Follower? {
    get { if case .follower(let follower) = self { follower } else { nil } }
    set { if let newValue, case .follower = self { self = .follower(newValue) } }
  }
}

/// The state of a leadership transfer (§3.10). Once TimeoutNow is sent, the leader never proposes
/// or holds a lease again in this term (pitfalls 20, 66).
enum LeadershipTransferState: Hashable, Sendable {
  case none
  /// Proposals are queued in `parked` until the target has the whole log. The transfer is abandoned
  /// at `deadline`.
  case catchingUp(to: NodeID, deadline: Instant, parked: [Proposal])
  /// The leader has given up its lease and the virtual IP for the rest of the term. The entry that
  /// records this must commit before the target may take over. If `deadline` passes first, this
  /// node starts an election or steps down, as in `handedOver`.
  case releasingAddress(to: NodeID, deadline: Instant, parked: [Proposal])
  /// TimeoutNow was sent. If the target has not taken over by `deadline`, this node starts an
  /// election, which invalidates a delayed TimeoutNow.
  case handedOver(to: NodeID, deadline: Instant, parked: [Proposal])
}
