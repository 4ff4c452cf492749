internal import Determinism
public import RaftTypes

/// A change to the log that the storage layer must persist. Writes must be performed in order of
/// `sequence`.
public struct LogWrite: Hashable, Sendable {
  /// The operation that storage must perform on the log.
  public enum Change: Hashable, Sendable {
    /// Appends these consecutive entries. Any stored entries at or after the index of the first one
    /// are replaced.
    case append([Entry])
    /// Intact copies of entries that storage reported as corrupt. The rest of the log is unchanged.
    case fill([Entry])
    /// Discards the whole log and restarts it after this snapshot.
    case reset(SnapshotDescriptor)
  }

  /// Increases by one with every write since the process started.
  public let sequence: UInt64
  public let change: Change

  public init(sequence: UInt64, change: Change) {
    self.sequence = sequence
    self.change = change
  }
}

/// A request to send a member one window of snapshot chunks, starting at `offset`.
public struct SnapshotSendRequest: Hashable, Sendable {
  public let to: NodeID
  public let snapshot: SnapshotDescriptor
  public let offset: UInt64

  public init(to: NodeID, snapshot: SnapshotDescriptor, offset: UInt64) {
    self.to = to
    self.snapshot = snapshot
    self.offset = offset
  }
}

/// A request to read entries that were evicted from memory back from the log files.
public struct LogReadRequest: Hashable, Sendable {
  /// The consumer of the entries being read.
  public enum Purpose: Hashable, Sendable {
    /// The entries are replicated to a lagging follower.
    case replication(to: NodeID)
    /// The entries are sent to a member whose own copies are corrupt.
    case repair(of: NodeID)
    /// The entries are applied to the local state machine, which is replaying the log from an older
    /// state.
    case application
  }

  public let purpose: Purpose
  /// The positions to read, ascending and non-empty. Stored entries with the same index but a
  /// different term must be ignored (§5.3).
  public let positions: [LogPosition]

  public init(_ purpose: Purpose, _ positions: [LogPosition]) {
    self.purpose = purpose
    self.positions = positions
  }
}

/// The log position assigned to a local proposal.
public struct AppendedProposal: Hashable, Sendable {
  public let ticket: RequestID
  public let position: LogPosition

  public init(ticket: RequestID, position: LogPosition) {
    self.ticket = ticket
    self.position = position
  }
}

/// The reason a proposal or read was rejected. A rejected request has no effect.
public enum RejectionReason: Hashable, Sendable {
  /// This node does not lead, or stopped leading before the request entered the log or was
  /// confirmed.
  case notLeader
  /// Too many proposals or reads are pending (see `Limits`). The client should retry later.
  case overloaded
}

/// A rejected proposal or read.
public struct RejectedRequest: Hashable, Sendable {
  public let ticket: RequestID
  public let reason: RejectionReason

  public init(ticket: RequestID, reason: RejectionReason) {
    self.ticket = ticket
    self.reason = reason
  }
}

/// A read whose read index has been confirmed.
public struct ConfirmedRead: Hashable, Sendable {
  public let ticket: RequestID
  /// The read may be served once the state machine has applied this index.
  public let index: LogIndex

  public init(ticket: RequestID, index: LogIndex) {
    self.ticket = ticket
    self.index = index
  }
}

/// The result of a leadership transfer, as seen by the original leader.
public enum LeaderTransferOutcome: Hashable, Sendable {
  /// TimeoutNow was sent to the target, and this node has stepped down.
  case handedOver(to: NodeID)
  /// The target did not start its election in time, so this node campaigns itself. The next leader
  /// is not yet known.
  case unanswered(by: NodeID)
  /// The target did not catch up in time or is not a voter. This node remains leader.
  case abandoned
  /// This node does not lead.
  case notLeader
}

/// A rejected membership change and the reason.
public struct RejectedMembershipChange: Hashable, Sendable {
  public let ticket: RequestID
  public let reason: MembershipRejection

  public init(ticket: RequestID, reason: MembershipRejection) {
    self.ticket = ticket
    self.reason = reason
  }
}

/// Reports that this node's state hash differs from the one that a quorum computed at the same
/// `snapshotMark` log entry (the entry at which all nodes take a snapshot).
public struct StateHashMismatch: Hashable, Sendable {
  public let found: StateChecksum
  public let agreed: StateChecksum

  public init(found: StateChecksum, agreed: StateChecksum) {
    self.found = found
    self.agreed = agreed
  }
}

/// Evidence that this node's disk lost log entries that the node had acknowledged.
public struct RolledBackDisk: Hashable, Sendable {
  /// The index that this node previously acknowledged to a leader.
  public let acknowledged: LogIndex
  /// Where the log ends now.
  public let end: LogIndex

  public init(acknowledged: LogIndex, end: LogIndex) {
    self.acknowledged = acknowledged
    self.end = end
  }
}

/// The actions that the caller must perform after `RaftNode.step` returns, in this order:
/// `relinquish`, `ballot`, `logWrites`, `messages`, `afterBallot`, `install`, `appended`,
/// `committed`, `rejectedProposals`, `quarantine`, `rejectedChanges`, `readsReady`, then the
/// remaining `RareEffects` in declaration order.
@dynamicMemberLookup
public struct Effects: Hashable, Sendable {
  /// Release the lease and the virtual IP before any other effect. Otherwise two nodes could hold
  /// them at once.
  public var relinquish = false

  /// The hard state (term and vote) to persist. It must be durable before the messages in
  /// `afterBallot` are sent, or the node could vote twice in one term (pitfall 2).
  public var ballot: HardState?

  /// Log writes to persist in order. Report each completion with `Input.logDurable`. Entries are
  /// acknowledged only after that report, so a lost write delays progress but is safe.
  public var logWrites: [LogWrite] = []

  /// Messages that may be sent immediately, in parallel with `logWrites`. A leader may replicate
  /// entries before its own disk has synced them (dissertation §10.2.1).
  public var messages: [Envelope] = []

  /// Proposals appended to the log, in order. Each outcome is known once its index is committed.
  public var appended: [AppendedProposal] = []

  /// Committed entries to apply to the state machine in order. Applying them late is safe, but
  /// delays reads.
  public var committed: [Entry] = []

  /// Reads that may be answered once the index is applied.
  public var readsReady: [ConfirmedRead] = []
  /// The number of `readsReady` confirmed by the leader lease.
  public var leaseReads = 0

  /// Infrequent effects, or nil if there are none. They are boxed so that a typical call to
  /// `RaftNode.step` avoids the cost of creating, moving and releasing their fields.
  public private(set) var rare: CopyOnWriteBox<RareEffects>?

  public init() {}

  /// Exposes the fields of `RareEffects` directly.
  public subscript<Slot>(dynamicMember slot: WritableKeyPath<RareEffects, Slot>) -> Slot {
    get { rare?[dynamicMember: slot] ?? RareEffects()[keyPath: slot] }
    _modify {
      var changed = rare.take() ?? CopyOnWriteBox(RareEffects())
      defer { rare = changed }
      yield &changed[dynamicMember: slot]
    }
  }
}

extension Effects {
  /// Effects that `RaftNode.step` rarely produces. `Effects` documents the processing order.
  public struct RareEffects: Hashable, Sendable {
    /// Messages to send only once the latest hard state is durable: votes, and all messages of a
    /// term that is not yet on disk, except replies to the heartbeats of its leader.
    public var afterBallot: [Envelope] = []

    /// Replace the state machine by this received snapshot before applying `committed`.
    public var install: SnapshotDescriptor?

    public var rejectedProposals: [RejectedRequest] = []
    /// The state machine has diverged. Reads must stop immediately, or they may return wrong data.
    public var quarantine: StateHashMismatch?
    public var rejectedChanges: [RejectedMembershipChange] = []
    public var rejectedReads: [RejectedRequest] = []

    /// Snapshot chunks to store. Report each with `chunkStored`, and the complete snapshot with
    /// `snapshotReceived`.
    public var chunks: [SnapshotChunk] = []
    /// Chunks of this node's snapshot to send to followers.
    public var snapshotSends: [SnapshotSendRequest] = []
    /// Entries to read back from the log files. Report each result with `Input.readBack`. Reading
    /// them late is safe.
    public var logReads: [LogReadRequest] = []
    /// Intact copies, received from peers, of entries that are corrupt on the local disk. The
    /// caller must rewrite those records.
    public var restored: [Entry] = []
    package var discarded: [DiscardedEntries] = []
    /// The log may be compacted through this index. A delay only costs disk space.
    public var compactThrough: LogIndex?

    /// Requests a new snapshot soon, because a follower's state machine is lost or has diverged and
    /// the leader's latest snapshot may be too old for it.
    public var stateWanted = false
    /// Asks the caller to take a snapshot immediately, because a follower cannot catch up without
    /// one. Snapshots are normally triggered by a `snapshotMark` log entry, but the leader may be
    /// unable to commit such an entry without that follower.
    public var snapshotWanted = false
    public var transfer: LeaderTransferOutcome?
    /// Set when this leader resigns: the node, possibly itself, whose disk blocked its commits.
    package var resignedForDiskOf: NodeID?
    /// The log index at which the voters' state hashes differ and no quorum agrees. The correct
    /// state is unknown, so the cluster must stop.
    public var divergence: LogIndex?
    /// Set if the disk has lost entries that this node acknowledged. The node must exit and restart
    /// with a new disk ID (incarnation), as it does after losing its hard state. It grants no votes
    /// in the meantime.
    public var oldCopy: RolledBackDisk?
    /// Set if the leader's log differs from this node's committed entries at or before this index,
    /// because the voters lost them. The node must stop serving, and may restart only from a state
    /// before the index.
    public var fork: LogIndex?

    init() {}
  }
}
