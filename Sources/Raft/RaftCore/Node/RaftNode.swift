public import BinaryCodec
public import Determinism
public import RaftTypes

/// One member of a Raft cluster, as a value: inputs go in with the time at which they happened,
/// effects come out, and nothing else happens.
///
/// The rest is in extensions, one folder for each chapter of the paper: Elections, Replication,
/// Commitment, Reads, Snapshots, Transfer. `checkInvariants()` says what always holds.
public struct RaftNode: Hashable, Sendable {
  public let id: NodeID
  public let settings: Settings
  let incarnation: DiskIncarnation

  /// The present term and vote; on disk once `durableBallot` equals it.
  public internal(set) var ballot: Ballot
  var durableBallot: Ballot
  public internal(set) var role: Role
  public internal(set) var log: RaftLog
  public internal(set) var configurations: Configurations
  /// Everything up to here is committed (§5.3).
  public internal(set) var commit: LogIndex
  /// The greatest commit index that this life has heard of; this node may lack some of it.
  public internal(set) var chosen: LogIndex
  /// What `Effects.committed` or `Effects.install` already handed to the state machine.
  public internal(set) var handedOut: LogIndex
  /// The newest snapshot this node can send.
  public internal(set) var snapshot: SnapshotDescriptor?

  /// No vote is given before: a vote could fall into the lease of a leader it no longer remembers
  /// (§4.2.3).
  let votesFrom: Instant
  /// When this process started.
  let began: Instant
  /// Until then this node votes for nobody, whatever happens to term and leader. Promises from
  /// before its start end at `votesFrom`.
  var loyalUntil: Instant
  /// When any leader was last heard; the start, when none is remembered.
  var leaderContact: Instant
  /// Until then a node that has heard no leader asks for one all the time; see `isStarting`.
  let startingUntil: Instant
  var now: Instant
  var dice: Dice
  var effects = Effects()
  /// Entry bytes that this leader appended in this turn.
  var grown = 0
  var logTime: LogTime
  var nextQuestion: UInt64
  var applied: LogIndex
  /// The own state's newest marks, oldest first.
  var marks: [StateMark] = []
  /// Whether the state machine is right. If not, this node votes and keeps the log, but neither
  /// leads nor applies entries until it has another node's snapshot.
  public internal(set) var stateIsSound: Bool
  /// This disk holds less than it acknowledged: it decides nothing any more.
  var isOldCopy = false
  /// Where this leader met peers on other disks than the configuration says.
  var disks: SortedMap<NodeID, DiskIncarnation> = SortedMap()
  /// What the state machine waits for while storage reads it.
  var replay = Recalled.none
  /// Members for whose repair storage reads entries.
  var repairing: [NodeID] = []
  /// Entries whose records rotted at rest and whose bodies are not in memory, and when others were
  /// asked for them.
  var rotted: SortedMap<LogIndex, Term> = SortedMap()
  var rottedAskedAt: Instant?
  /// Which nodes denied that they ever had the entry of a damaged slot.
  var denials: SortedMap<LogIndex, [NodeID]> = SortedMap()

  /// When the newest round that a quorum acknowledged was *sent*: what a lease counts from
  /// (§6.4.1, pitfall 19). Nil unless this node leads, has committed in its term, and is not
  /// handing over.
  public internal(set) var leaseFrom: Instant?

  /// The record with which this node begins its term; opaque (§8).
  public var claim: Bytes = []
  /// Whether this node would be a good leader. One that is not leads only if no other is.
  public var isFit = true
  /// The state machine is busy with earlier entries, so no more are handed out.
  package var holdsBackEntries = false
  /// From the next step on, this node neither leads, campaigns nor follows, and ignores all
  /// messages. To the others it looks partitioned.
  package var isSuspended = false
  /// The record that it commits when it hands over, opaque; nil when there is none.
  public var farewell: Bytes?

  /// - Parameters:
  ///   - seed: for timeouts; another one for every start of every node.
  ///   - began: when this process started, if that was before `now`. It has promised nothing since,
  ///     and earlier processes had ended, so the time for which it must not vote counts from there.
  public init(
    id: NodeID, settings: Settings, recovered: Recovered, seed: UInt64, at now: Instant,
    since began: Instant? = nil
  ) {
    self.id = id
    self.settings = settings
    incarnation = recovered.incarnation
    ballot = recovered.ballotInForce
    durableBallot = recovered.ballot
    stateIsSound = recovered.stateIsSound
    log = RaftLog(base: recovered.base, slots: recovered.slots)
    snapshot = recovered.stateIsSound ? recovered.snapshot : nil
    configurations = Configurations(recovered)
    // Compacted entries were committed, even if there is no snapshot of them any more.
    commit = max(recovered.snapshot?.position.index ?? .zero, recovered.base.index)
    // A lost snapshot does not count beyond the end of the log.
    if !recovered.stateIsSound { commit = min(commit, log.last.index) }
    handedOut = commit
    applied = commit
    if recovered.stateIsSound, let recorded = recovered.commit {
      commit = max(commit, min(recorded, log.last.index))
    }
    chosen = commit
    logTime = recovered.logTime
    dice = Dice(seed: seed)
    // An answer to a question of an earlier process must not match one of this process (pitfall
    // 17).
    nextQuestion = dice.next() >> 1
    self.now = now
    self.began = min(began ?? now, now)
    loyalUntil = self.began
    leaderContact = self.began
    votesFrom = self.began + settings.electionLeast
    startingUntil = now + settings.electionLeast
    let patience = dice.span(from: settings.electionLeast, to: settings.electionMost)
    role = .follower(Follower(leader: nil, deadline: max(now, self.began + patience)))
    reconcile()
  }

  /// Handles all inputs of one turn, in order, and returns the effects of all together: one append
  /// for each peer, one log write, one heartbeat round for all reads.
  ///
  /// - Precondition: `now` never falls.
  public mutating func step(_ inputs: [Input], at now: Instant) -> Effects {
    precondition(now >= self.now, "RaftNode: time fell from \(self.now) to \(now)")
    self.now = now
    if isSuspended, leader != nil || role.follower == nil { follow(nil, in: term) }
    for input in inputs { take(input) }
    conclude()
    var done = Effects()
    swap(&done, &effects)
    return done
  }

  /// The same for one input.
  public mutating func step(_ input: Input, at now: Instant) -> Effects {
    step([input], at: now)
  }

  private mutating func take(_ input: Input) {
    switch input {
    case .received(let envelope): if !isSuspended { receive(envelope) }
    case .propose(let proposals, let time): propose(proposals, time)
    case .read(let tickets): read(tickets)
    case .readByLease(let tickets): readByLease(tickets)
    case .timePassed: break
    case .logDurable(let completion): logBecameDurable(completion)
    case .ballotDurable(let ballot): ballotBecameDurable(ballot)
    case .snapshotTaken(let snapshot): snapshotWasTaken(snapshot)
    case .chunkStored(let position, let received): chunkWasStored(position, received)
    case .snapshotReceived(let snapshot): install(snapshot)
    case .recalled(let recall, let entries): take(entries, of: recall)
    case .rotted(let positions): noteRot(of: positions)
    case .transfer(let target): beginTransfer(to: target)
    case .peerReset(let peer):
      let commit = commit
      role.leadership?.progress.update(peer) { $0.lostTouch(committed: commit) }
    case .connectionLost(let peer): loseConnection(to: peer)
    case .changeMembership(let change, let ticket): self.change(change, ticket)
    case .peerDisk(let peer, let disk): meet(peer, on: disk)
    case .applied(let index, let mark): wasApplied(index, mark)
    }
  }

  // What follows at the end of each turn, whatever its inputs were.
  private mutating func conclude() {
    stepDownWhenRemoved()
    passDeadlines()
    advanceMembership()
    advanceTransfer()
    startReadRound()
    replicate()
    handOutCommitted()
    replaceRotted()
    letBodiesGo()
    log.letGo()
  }
}

extension RaftNode {
  public var term: Term { ballot.term }

  /// The configuration in force; nil on an empty disk.
  public var membership: Membership? { configurations.effective }

  /// The leader of this term, as far as this node knows.
  public var leader: NodeID? {
    switch role {
    case .follower(let follower): follower.leader
    case .preCandidate, .candidate: nil
    case .leader: id
    }
  }

  // Inlined, it keeps the role alive through the next step, which then copies a leader's tables.
  @inline(never) public var isLeader: Bool { if case .leader = role { true } else { false } }

  /// Whether this disk may vote: it is the one the cluster trusts under this id. A learner may: it
  /// could have been promoted without knowing (pitfall 25). A disk that no configuration names may
  /// not: it may be empty, or have lost its ballot or its promises (pitfalls 3, 68, 71).
  var mayVote: Bool {
    !isOldCopy && configurations.newestNaming(id)?.incarnation == incarnation
  }

  /// Whether this node may stand for election: it is a voter, its log has no damaged slot and
  /// everything that it knows to be chosen, and its state is right.
  var mayCampaign: Bool {
    mayVote && decides && log.faulty.isEmpty && stateIsSound && log.last.index >= chosen
      && !isSuspended
  }

  /// Whether this node is a voter, or was one before a configuration that may not be committed: its
  /// log may be the only one that has it, and then nobody gets its vote (dissertation §4.2.2,
  /// pitfall 26). It does not count itself.
  private var decides: Bool {
    guard let membership, let index = configurations.effectiveIndex else { return false }
    return membership.isVoter(id)
      || (index > commit && configurations.previous?.isVoter(id) == true)
  }

  /// When to campaign, unless a leader is heard first (§5.2).
  mutating func patience() -> Instant {
    now + dice.span(from: settings.electionLeast, to: settings.electionMost)
  }

  /// Queues a message; it waits for the ballot when the disk does not yet know this term and vote.
  mutating func send(_ message: Message, to peer: NodeID) {
    let envelope = Envelope(from: id, to: peer, term: term, message: message)
    if durableBallot == ballot {
      effects.messages.append(envelope)
    } else {
      effects.afterBallot.append(envelope)
    }
  }

  /// Makes a promise: it must be durable before anything that follows from it leaves (§5.2).
  mutating func promise(_ term: Term, vote: NodeID?) {
    precondition(
      term > ballot.term || (term == ballot.term && ballot.vote == nil),
      "RaftNode: \(ballot) cannot become a vote for \(String(describing: vote)) in \(term)")
    ballot = Ballot(term: term, vote: vote)
    effects.ballot = ballot
  }
}
