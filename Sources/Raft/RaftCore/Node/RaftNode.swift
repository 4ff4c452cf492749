public import BinaryCodec
public import Determinism
public import RaftTypes

/// The deterministic Raft state machine of one member. It takes timestamped inputs, returns
/// effects, and performs no I/O.
///
/// The algorithm is implemented in extensions, with one folder per topic: Elections, Replication,
/// Commitment, Reads, Snapshots, Transfer. `checkInvariants()` lists the invariants.
public struct RaftNode: Hashable, Sendable {
  public let id: NodeID
  public let settings: Settings
  let incarnation: DiskIncarnation

  /// The current term and vote. Durable once `durableHardState` equals it.
  public internal(set) var ballot: HardState
  var durableHardState: HardState
  public internal(set) var role: Role
  public internal(set) var log: RaftLog
  public internal(set) var configurations: MembershipHistory
  /// The commit index (§5.3).
  public internal(set) var commit: LogIndex
  /// The highest index that this node has learned is committed since the process started. Unlike
  /// `commit`, it may lie beyond the end of the local log.
  public internal(set) var knownCommit: LogIndex
  /// The last index delivered to the state machine through `Effects.committed` or
  /// `Effects.install`.
  public internal(set) var handedOut: LogIndex
  /// The newest snapshot this node can send.
  public internal(set) var snapshot: SnapshotDescriptor?

  /// No vote is granted before this time, because a leader lease acknowledged before the restart
  /// may still be valid (§4.2.3).
  let earliestVoteTime: Instant
  /// When this process started.
  let startTime: Instant
  /// When this node's promise to a leader not to vote expires. The promise protects lease reads,
  /// and holds even if the term or leader changes. Promises made before a restart are covered by
  /// `earliestVoteTime`.
  var votePromiseUntil: Instant
  /// The time of the last contact with any leader, or the process start if there was none.
  var leaderContact: Instant
  /// The end of the startup period, during which pre-votes are retried quickly (`isStarting`).
  let startingUntil: Instant
  /// This term's election, if it has timed out. A vote that a slow disk delayed can still win it,
  /// until this node enters another term or follows a leader.
  var timedOutElection: Campaign?
  /// When the term or vote last changed, used to time the sync that persists it. `.distantFuture`
  /// once a leader is known, because no election then waits for that sync.
  var hardStateChangedAt = Instant(nanoseconds: 0)
  /// After a slow sync of its vote, a node ignores pre-votes until this time, unless it follows a
  /// leader first. The other voters' syncs may take longer still.
  var ignoresPreVotesUntil = Instant(nanoseconds: 0)
  /// A leader that has resigned starts no election before this time, unless it follows another
  /// leader first.
  var resignedUntil = Instant(nanoseconds: 0)
  var now: Instant
  var random: SeededRandom
  var effects = Effects()
  /// The size in bytes of the entries that this leader appended during the current call to `step`.
  var appendedBytes = 0
  var logTime: LogTime
  var nextReadIndexID: UInt64
  var applied: LogIndex
  /// The most recent local state checksums, oldest first.
  var checksums: [StateChecksum] = []
  /// Whether the state machine is valid. If not, this node votes and stores the log, but neither
  /// leads nor applies entries until it installs another node's snapshot.
  public internal(set) var isStateValid: Bool
  /// Whether the disk lost acknowledged entries. If so, the node no longer votes or campaigns.
  var isRolledBack = false
  /// The peers whose disk was replaced, each with the new disk ID (incarnation) that differs from
  /// the configuration. Recorded only while this node is the leader.
  var changedDisks: SortedMap<NodeID, DiskIncarnation> = SortedMap()
  /// Entries being read back from disk for the state machine.
  var replay = LogReadCache.none
  /// The members that requested copies of entries which this node is still reading from disk.
  var repairing: [NodeID] = []
  /// Entries that are corrupt on disk and not in memory, and when copies were last requested.
  var corruptEntries: SortedMap<LogIndex, Term> = SortedMap()
  var repairRequestedAt: Instant?
  /// For each corrupt log index, the peers that reported never having stored that entry.
  var denials: SortedMap<LogIndex, [NodeID]> = SortedMap()
  /// For each corrupt log index, the peers that requested the same entry in the current round of
  /// repair requests. Nil before the first round.
  var corruptPeers: SortedMap<LogIndex, [NodeID]>?
  let possiblyTornFrom: LogIndex?
  /// The last log position before the disk lost entries, or `.origin` if it lost none. This node
  /// may have acknowledged them, so it votes for no candidate with a shorter log, not even itself.
  package let lostEnd: LogPosition
  /// Whether a leader has contradicted an entry that this node knows as committed.
  var isForked = false

  /// The start of the leader lease: the send time of the latest heartbeat that a quorum
  /// acknowledged (§6.4.1, pitfall 19). Nil unless this node is the leader, has committed an entry
  /// in its term, and has not released the lease for a leadership transfer.
  public internal(set) var leaseFrom: Instant?

  /// The record with which this node claims the virtual IP when it becomes leader. It goes into the
  /// first entry of the term (§8). Raft does not interpret it.
  public var claim: Bytes = []
  /// Whether this node is fit to lead. The caller clears this if, for example, the disk is full or
  /// stalled, or the node is drained or is a witness. An unfit node leads only if no other node is
  /// fit.
  public var isFit = true
  /// Whether this node, although unfit, could keep the cluster working if no voter is fit.
  package var isFallback = false
  /// The members that are slow, or were recently, possibly including this one. They are the last
  /// choice of a transfer, and let others campaign first.
  package var avoided: [NodeID] = []
  /// Whether this node's disk is hung or full.
  package var hasFailedDisk = false
  /// Backpressure from the state machine: while set, committed entries are not delivered.
  package var holdsBackEntries = false
  /// Whether a leader waits for a transfer instead of removing itself (`successorBeforeRemoval`).
  package var defersOwnRemoval = false
  /// While set, this node neither leads, campaigns nor follows, and ignores all messages, so it
  /// looks partitioned to its peers. Takes effect at the next call to `step`.
  package var isSuspended = false
  /// Makes a leader `resign` at the next call to `step`.
  package var isResigning = false
  /// Whether this node has had steady contact with a leader. Sent as `VoteReply.hasKnownLeader`.
  package var reportsKnownLeader = false
  /// The wall-clock time, a lower bound for new entries' timestamps. Without it, entries that Raft
  /// itself creates would reuse the previous entry's timestamp, which is old in an idle cluster.
  package var clock = LogTime.zero
  /// The record that releases the virtual IP, to be committed before a leadership transfer. Opaque
  /// to Raft. Nil if there is nothing to release.
  public var releaseNotice: Bytes?

  /// - Parameters:
  ///   - seed: Seeds the election timeouts. Must differ for every node and every start.
  ///   - startTime: When this process started, if before `now`. A restarted node refuses to vote
  ///     for a while, in case it had promised a leader not to. That wait begins at `startTime`,
  ///     because any such promise was made earlier.
  public init(
    id: NodeID, settings: Settings, recovered: RecoveredRaftState, seed: UInt64, at now: Instant,
    since startTime: Instant? = nil
  ) {
    self.id = id
    self.settings = settings
    incarnation = recovered.incarnation
    ballot = recovered.effectiveHardState
    durableHardState = recovered.ballot
    isStateValid = recovered.isStateValid
    possiblyTornFrom = recovered.possiblyTornFrom
    lostEnd = recovered.lostEnd ?? .origin
    log = RaftLog(base: recovered.base, slots: recovered.slots, unloaded: recovered.unloadedWeights)
    snapshot = recovered.isStateValid ? recovered.snapshot : nil
    configurations = MembershipHistory(recovered)
    // Compacted entries were committed, even if there is no snapshot of them any more.
    commit = max(recovered.snapshot?.position.index ?? .zero, recovered.base.index)
    // If the snapshot could not be loaded, its index may lie past the end of the log, so cap the
    // commit index there.
    if !recovered.isStateValid { commit = min(commit, log.last.index) }
    handedOut = commit
    applied = commit
    if recovered.isStateValid, let recorded = recovered.commit {
      commit = max(commit, min(recorded, log.last.index))
    }
    knownCommit = commit
    logTime = recovered.logTime
    random = SeededRandom(seed: seed)
    // Start at a random ID so that replies to a previous process's requests do not match (pitfall
    // 17).
    nextReadIndexID = random.next() >> 1
    self.now = now
    self.startTime = min(startTime ?? now, now)
    votePromiseUntil = self.startTime
    leaderContact = self.startTime
    earliestVoteTime = self.startTime + settings.minElectionTimeout
    startingUntil = now + settings.minElectionTimeout
    let timeout = random.span(from: settings.minElectionTimeout, to: settings.maxElectionTimeout)
    role = .follower(Follower(leader: nil, deadline: max(now, self.startTime + timeout)))
    reconcile()
  }

  /// Processes a batch of inputs in order and returns their combined effects: one append per peer,
  /// one log write, and one heartbeat round for all reads.
  ///
  /// - Precondition: `now` never decreases.
  public mutating func step(_ inputs: [Input], at now: Instant) -> Effects {
    precondition(now >= self.now, "RaftNode: time fell from \(self.now) to \(now)")
    self.now = now
    if isSuspended, leader != nil || role.follower == nil { becomeFollower(nil, in: term) }
    if isResigning { resign() }
    for input in inputs { process(input) }
    finishStep()
    var done = Effects()
    swap(&done, &effects)
    return done
  }

  /// Processes a single input.
  public mutating func step(_ input: Input, at now: Instant) -> Effects {
    step([input], at: now)
  }

  private mutating func process(_ input: Input) {
    switch input {
    case .received(let envelope): if !isSuspended { receive(envelope) }
    case .propose(let proposals, let time): propose(proposals, time)
    case .read(let requestIDs): read(requestIDs)
    case .readByLease(let requestIDs): readByLease(requestIDs)
    case .timePassed: break
    case .logDurable(let completion): logBecameDurable(completion)
    case .ballotDurable(let hardState): hardStateBecameDurable(hardState)
    case .snapshotTaken(let snapshot): snapshotWasTaken(snapshot)
    case .chunkStored(let position, let received): chunkWasStored(position, received)
    case .snapshotReceived(let snapshot): install(snapshot)
    case .readBack(let request, let entries): handleLogRead(entries, of: request)
    case .corrupted(let positions): recordCorruption(of: positions)
    case .transfer(let target): beginTransfer(to: target)
    case .peerReset(let peer):
      let commit = commit
      role.leadership?.progress.update(peer) { $0.connectionReset(committed: commit) }
    case .connectionLost(let peer): handleConnectionLoss(to: peer)
    case .changeMembership(let change, let requestID): self.change(change, requestID)
    case .peerDisk(let peer, let disk): recordPeerDisk(peer, on: disk)
    case .applied(let index, let checksum): recordApplied(index, checksum)
    }
  }

  // Runs at the end of every step, regardless of the inputs.
  private mutating func finishStep() {
    stepDownWhenRemoved()
    handleDeadlines()
    advanceMembership()
    advanceTransfer()
    startReadRound()
    replicate()
    deliverCommitted()
    repairCorruptEntries()
    evictEntries()
    log.freeDropped()
  }
}

extension RaftNode {
  public var term: Term { ballot.term }

  /// The effective configuration, or nil on an empty disk.
  public var membership: Membership? { configurations.effective }

  /// The leader of this term, as far as this node knows.
  public var leader: NodeID? {
    switch role {
    case .follower(let follower): follower.leader
    case .preCandidate, .candidate: nil
    case .leader: id
    }
  }

  // Whether this node is the leader. It must not be inlined: the caller would then keep a reference
  // to `role` during the next call to `step`, forcing a copy-on-write copy of the leader state.
  @inline(never) public var isLeader: Bool { if case .leader = role { true } else { false } }

  /// Whether this node may vote. Its disk ID (incarnation) must match the one in the configuration,
  /// because a node with a different disk may have lost earlier votes or acknowledged entries
  /// (pitfalls 3, 68, 71).
  ///
  /// A node that considers itself a learner may vote too, because it may have been promoted by an
  /// entry that it has not received yet (pitfall 25).
  var mayVote: Bool {
    !isRolledBack && configurations.latestMember(id)?.incarnation == incarnation
  }

  /// Whether this node may start an election: it is a voter, its state is valid, and its log is
  /// intact and contains every entry known to be committed.
  var mayCampaign: Bool {
    mayVote && isEligibleVoter && log.faulty.isEmpty && isStateValid
      && log.last.index >= knownCommit
      && !isSuspended && log.last >= lostEnd
  }

  /// Whether this node is a voter, or was removed by a configuration that may be uncommitted. In
  /// the latter case it may have the longest log and be the only electable node, though its own
  /// vote does not count (dissertation §4.2.2, pitfall 26).
  private var isEligibleVoter: Bool {
    guard let membership, let index = configurations.effectiveIndex else { return false }
    return membership.isVoter(id)
      || (index > commit && configurations.previous?.isVoter(id) == true)
  }

  /// Returns a randomized election deadline (§5.2).
  mutating func nextElectionDeadline() -> Instant {
    let deadline =
      now + random.span(from: settings.minElectionTimeout, to: settings.maxElectionTimeout)
    return avoided.contains(id) ? deadline + settings.minElectionTimeout : deadline
  }

  /// Queues a message. It is held back until the current hard state is durable.
  mutating func send(_ message: Message, to peer: NodeID) {
    let envelope = Envelope(from: id, to: peer, term: term, message: message)
    if durableHardState == ballot {
      effects.messages.append(envelope)
    } else {
      effects.afterBallot.append(envelope)
    }
  }

  var isSavingHardState: Bool { durableHardState != ballot }

  /// Updates the term and vote, which must be durable before any dependent message is sent (§5.2).
  mutating func setHardState(_ term: Term, vote: NodeID?) {
    precondition(
      term > ballot.term || (term == ballot.term && ballot.vote == nil),
      "RaftNode: \(ballot) cannot become a vote for \(String(describing: vote)) in \(term)")
    ballot = HardState(term: term, vote: vote)
    hardStateChangedAt = now
    effects.ballot = ballot
  }
}
