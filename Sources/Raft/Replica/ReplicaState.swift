internal import AddressOwnership
internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
package import KeyValueStore
internal import PeerProtocol
package import RaftCore
internal import RaftTypes
internal import WriteAheadLog

/// The state shared by the components of a `Replica`: the Raft core, the store, node health, and
/// the current step's time and effects.
///
/// It is large, so components take it `inout` even for reading, to avoid copies.
package struct ReplicaState: Sendable {
  package let settings: ReplicaSettings
  package internal(set) var core: RaftNode
  package internal(set) var store: Store
  var cluster: ClusterID?
  var readFloor: MonotonicReadBarrier

  var diskIsFull = false
  /// What a full disk has run out of.
  var diskShortage = SpaceShortage.bytes
  /// Whether a disk write has been blocked for several seconds because the disk is unresponsive or
  /// full.
  var diskIsHung = false
  /// Whether a planned leadership transfer was in progress at the end of the last step.
  var isHandingOver = false
  /// The latest attempt to write a snapshot failed.
  var hasSnapshotFailed = false
  /// The resource that the latest snapshot write ran out of, if that is why it failed.
  var snapshotShortage: SpaceShortage?
  var isMemoryLow = false
  var memoryReserve = MemoryReserve()
  var shortage: MemoryShortage
  var diskBytes: UInt64 = 0
  /// Authentication is enabled, and the node has had no leader for so long that it may have missed
  /// the revocation of a permission.
  var isIsolated = false
  /// The peers that reject this node as a non-member. This reveals a removal even if the node never
  /// received the log entry that removed it.
  var rejectingPeers: [NodeID] = []
  var leaderContact: LeaderContact?
  var leaderLoss = LeaderLossEstimate()
  /// The error returned for requests that need a leader. Set only while this node is suspended
  /// because a disaster recovery has replaced its cluster.
  var supersededError: ClientError?
  /// A shutdown has begun. The node still serves requests, but takes on no new role.
  var isLeaving = false
  /// The shutdown has reached its last step, which fails the remaining requests. No step follows.
  var isStopping = false

  var now: Instant
  var wallClock = LogTime.zero
  /// Inputs for the next Raft step.
  var queue = RaftInputQueue()
  var effects = ReplicaEffects()

  /// The ID of proposals that no client waits for. Client request IDs start at 2^32.
  static let internalRequestID: RequestID = 2

  /// Whether this node knows no leader and is not a member, according to either its own membership
  /// or a member that rejects its connections.
  package var isRemoved: Bool {
    guard core.leader == nil, let members = core.membership?.members else { return false }
    return members[settings.id] == nil || rejectingPeers.contains { members[$0] != nil }
  }

  /// Whether the cluster's feature level is at least `oldestLive`. Below it, the node votes,
  /// replicates, serves reads and keeps its pins, but accepts no write and acquires no address.
  package var isLive: Bool { store.level >= .oldestLive }

  /// Whether this node is the leader, has applied every entry of earlier terms, and may propose.
  var isEstablishedLeader: Bool {
    guard case .leader(let leadership) = core.role else { return false }
    return store.appliedIndex >= leadership.termStart && isLive
  }

  /// Whether the node follows a leader of 0.4.0, which raises the level only on request. Under
  /// load the log always has entries to apply, so only those of a raise count against that.
  package var awaitsUpgrade: Bool {
    guard !isLive, core.leader != nil, !core.isLeader, hasAppliedInTerm, !isReplayingLog else {
      return false
    }
    let (first, last) = (store.appliedIndex.next, core.log.last.index)
    guard first <= last else { return true }
    return !core.log.entries(from: first, through: last, limit: Limits.levelLookaheadBytes)
      .contains { if case .level = $0.payload { true } else { false } }
  }

  var hasAppliedInTerm: Bool { core.log.term(at: store.appliedIndex) == core.term }

  var otherMembers: [NodeID] { (core.membership?.members.keys ?? []).filter { $0 != settings.id } }

  var header: ReplyHeader {
    ReplyHeader(
      node: settings.id, term: core.term, index: store.appliedIndex, revision: store.revision)
  }

  var leaderHint: LeaderHint? {
    guard let leader = core.leader, let member = core.membership?.members[leader] else {
      return nil
    }
    return LeaderHint(id: leader, client: member.clientAddress)
  }

  mutating func setMemoryLow(_ isLow: Bool) {
    isMemoryLow = isLow
    if !isLow, !shortage.isTight { memoryReserve = MemoryReserve() }
  }

  mutating func setMemoryUse(_ use: MemoryUse) {
    shortage.measured(use, store)
    setMemoryLow(isMemoryLow)
  }

  mutating func send(_ frame: PeerFrame, to peer: NodeID) {
    effects.frames.append(OutboundFrame(to: peer, frame: frame))
  }

  /// Builds a proposal for an internal command. It always names its caller, because authentication
  /// may be enabled before the command is applied.
  func ownProposal(_ operation: Command.Operation) -> Proposal {
    let command = Command(operation, caller: .cluster)
    return Proposal(ticket: Self.internalRequestID, payload: .command(command.encoded()[...]))
  }

  mutating func propose(_ operation: Command.Operation) {
    queue.proposals.append(ownProposal(operation))
  }
}

/// Collects inputs for the Raft core, so that all proposals and reads of one event-loop iteration
/// are processed as a batch.
struct RaftInputQueue: Sendable {
  var inputs: [Input] = []
  var proposals: [Proposal] = []
  var reads: [RequestID] = []
  var leaseReads: [RequestID] = []

  var isEmpty: Bool { inputs.isEmpty && proposals.isEmpty && reads.isEmpty && leaseReads.isEmpty }

  /// - Parameter time: The log time for the proposals. Unused if there are none.
  mutating func take(proposingAt time: LogTime) -> [Input] {
    var batch = inputs
    inputs.removeAll(keepingCapacity: true)
    if !proposals.isEmpty {
      batch.append(.propose(proposals, time))
      proposals.removeAll(keepingCapacity: true)
    }
    if !reads.isEmpty {
      batch.append(.read(reads))
      reads.removeAll(keepingCapacity: true)
    }
    if !leaseReads.isEmpty {
      batch.append(.readByLease(leaseReads))
      leaseReads.removeAll(keepingCapacity: true)
    }
    return batch
  }
}
