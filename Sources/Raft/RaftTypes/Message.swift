public import BinaryCodec
public import Determinism

/// A Raft message with its sender, recipient and term.
public struct Envelope: Hashable, Sendable {
  public let from: NodeID
  public let to: NodeID
  /// The sender's current term. A pre-vote carries its prospective term in the message body, so
  /// this field always follows the term rule of §5.1.
  public let term: Term
  public let message: Message

  public init(from: NodeID, to: NodeID, term: Term, message: Message) {
    self.from = from
    self.to = to
    self.term = term
    self.message = message
  }
}

/// A Raft protocol message.
public enum Message: Hashable, Sendable {
  /// Checks whether the receiver would grant a vote, without changing its state (§9.6).
  case preVoteRequest(VoteRequest)
  case preVoteReply(VoteReply)
  case voteRequest(VoteRequest)
  case voteReply(VoteReply)
  case append(Append)
  case appendReply(AppendReply)
  case heartbeat(Heartbeat)
  case heartbeatReply(HeartbeatReply)
  case snapshotChunk(SnapshotChunk)
  case snapshotReply(SnapshotReply)
  /// Instructs an up-to-date follower to start an election immediately (§3.10).
  case timeoutNow(TimeoutNow)
  /// A follower asks for a read index on behalf of its own clients (§6.4).
  case readIndexRequest(ReadIndexRequest)
  case readIndexReply(ReadIndexReply)
  /// Requests copies of entries that are corrupt on the sender's disk. Works without a leader.
  case repairRequest(RepairRequest)
  case repairReply(RepairReply)
}

/// A request for a vote or a pre-vote (§5.2, §9.6).
public struct VoteRequest: Hashable, Sendable {
  /// The term being contested. For a pre-vote, the term that the candidate would start.
  public let candidacy: Term
  /// Where the candidate's log ends (§5.4.1).
  public let lastLog: LogPosition
  /// Whether the election is part of a leadership transfer. If so, voters may grant it despite
  /// recent leader contact (§4.2.3).
  public let isTransfer: Bool

  public init(candidacy: Term, lastLog: LogPosition, isTransfer: Bool) {
    self.candidacy = candidacy
    self.lastLog = lastLog
    self.isTransfer = isTransfer
  }
}

/// The reply to a vote or pre-vote request.
public struct VoteReply: Hashable, Sendable {
  /// The candidate's term, copied from the request.
  public let candidacy: Term
  public let granted: Bool
  /// The time, on the voter's clock, since the voter last had contact with any leader, or since it
  /// started. A leader that is elected before the election timeout has passed uses this to
  /// determine how long it must wait before taking the virtual IP.
  public let leaderSilence: TimeSpan
  /// Whether `leaderSilence` counts from steady contact with a leader, not from the voter's start.
  package var hasKnownLeader = false

  public init(candidacy: Term, granted: Bool, leaderSilence: TimeSpan) {
    self.candidacy = candidacy
    self.granted = granted
    self.leaderSilence = leaderSilence
  }
}

/// AppendEntries (§5.3).
public struct Append: Hashable, Sendable {
  /// The position of the entry preceding `entries` (Raft's prevLogTerm and prevLogIndex).
  public let previous: LogPosition
  /// Consecutive entries starting at `previous.index + 1`. Empty if the leader is only probing for
  /// a log match.
  public let entries: [Entry]
  /// The leader's commit index. The receiver caps it at `last.index`, because this message shows
  /// only that the logs match up to there.
  public let commit: LogIndex

  public init(previous: LogPosition, entries: [Entry], commit: LogIndex) {
    self.previous = previous
    self.entries = entries
    self.commit = commit
  }

  /// The position up to which the receiver's log matches the leader's after accepting this message.
  public var last: LogPosition { entries.last?.position ?? previous }
}

/// The reply to an `Append`.
public enum AppendReply: Hashable, Sendable {
  /// The receiver's log matches the leader's and is durable up to this position. Unsynced entries
  /// are never acknowledged (pitfall 4).
  case accepted(durable: LogPosition)
  /// The receiver holds no entry at `previous`; its log may match up to `hint`, and no further.
  case rejected(previous: LogPosition, hint: LogPosition)
}

/// Maintains leadership, confirms it for reads, and propagates the commit index. Carries no log
/// position, so it cannot truncate a log (pitfall 5).
public struct Heartbeat: Hashable, Sendable {
  /// The heartbeat round number, which increases with each broadcast and is never reused within a
  /// term (pitfall 17).
  public let round: UInt64
  /// The commit index, capped at the index that the receiver acknowledged in this term.
  public let commit: LogIndex
  /// The latest state checksum that a quorum agrees on. A replica with a different hash at that
  /// index has diverged.
  public let agreed: StateChecksum?

  public init(round: UInt64, commit: LogIndex, agreed: StateChecksum? = nil) {
    self.round = round
    self.commit = commit
    self.agreed = agreed
  }
}

/// The hash of a replica's state machine at a `snapshotMark` log entry. The leader compares the
/// replicas' hashes to detect divergence.
public struct StateChecksum: Hashable, Sendable {
  public let index: LogIndex
  public let hash: UInt64

  public init(index: LogIndex, hash: UInt64) {
    self.index = index
    self.hash = hash
  }
}

/// A follower's reply to a `Heartbeat`.
public struct HeartbeatReply: Hashable, Sendable {
  public let round: UInt64
  /// The replica's state checksum at the last `snapshotMark` log entry that it applied.
  public let mark: StateChecksum?
  /// The replica's applied index.
  public let applied: LogIndex
  /// Whether the replica needs a snapshot because its state is lost or has diverged.
  public let needsState: Bool
  /// Whether the replica is fit to lead: its disk is responsive and clients can reach it.
  public let isFit: Bool
  /// Whether the replica, although unfit, could lead if no voter is fit.
  package var isFallback = false
  /// The duration for which this voter promises not to vote, measured on its own clock from when it
  /// received the heartbeat. The promise does not apply to a leadership transfer. Zero means no
  /// promise (§6.4.1).
  public let stickiness: TimeSpan

  public init(
    round: UInt64, mark: StateChecksum?, applied: LogIndex, needsState: Bool = false,
    isFit: Bool = true, stickiness: TimeSpan = .zero
  ) {
    self.isFit = isFit
    self.stickiness = stickiness
    self.round = round
    self.mark = mark
    self.applied = applied
    self.needsState = needsState
  }
}

/// A chunk of an encoded snapshot (§7).
public struct SnapshotChunk: Hashable, Sendable {
  public let snapshot: SnapshotDescriptor
  /// The byte offset of this chunk in the snapshot.
  public let offset: UInt64
  /// The total size of the snapshot in bytes.
  public let size: UInt64
  public let bytes: Bytes

  public init(snapshot: SnapshotDescriptor, offset: UInt64, size: UInt64, bytes: Bytes) {
    self.snapshot = snapshot
    self.offset = offset
    self.size = size
    self.bytes = bytes
  }

  public var isLast: Bool { offset + UInt64(bytes.count) == size }
}

/// Acknowledges a `SnapshotChunk` with the number of bytes received so far.
public struct SnapshotReply: Hashable, Sendable {
  /// Identifies the snapshot being transferred.
  public let position: LogPosition
  /// Bytes received in order; the next chunk starts here.
  public let received: UInt64

  public init(position: LogPosition, received: UInt64) {
    self.position = position
    self.received = received
  }
}

/// Instructs the target of a leadership transfer to start an election immediately (§3.10).
public struct TimeoutNow: Hashable, Sendable {
  /// The position of the leader's last log entry. The target of the transfer already has this
  /// entry.
  public let lastLog: LogPosition

  public init(lastLog: LogPosition) { self.lastLog = lastLog }
}

/// A follower's request for a read index.
public struct ReadIndexRequest: Hashable, Sendable {
  /// The request ID, chosen by the follower and never reused.
  public let ticket: UInt64

  public init(ticket: UInt64) { self.ticket = ticket }
}

/// The leader's reply to a `ReadIndexRequest`.
public struct ReadIndexReply: Hashable, Sendable {
  public let ticket: UInt64
  /// The index to apply before reading, or nil if the request was rejected.
  public let index: LogIndex?

  public init(ticket: UInt64, index: LogIndex?) {
    self.ticket = ticket
    self.index = index
  }
}

/// A request for log entries that are corrupt on the sender's disk. A position uniquely identifies
/// an entry (§5.3, Log Matching), so any member may supply it.
public struct RepairRequest: Hashable, Sendable {
  /// The requested positions in ascending order, limited to `RepairRequest.maxPositions`.
  public let wanted: [LogPosition]

  /// The maximum number of positions per request.
  public static var maxPositions: Int { Limits.repairs }

  public init(wanted: [LogPosition]) { self.wanted = wanted }
}

/// The reply to a `RepairRequest`.
public struct RepairReply: Hashable, Sendable {
  /// The requested entries that the sender has, up to the message size limit.
  public let entries: [Entry]
  /// The requested positions that the replying node never stored. That node has moved to a later
  /// term, so it would now reject these entries from the leaders that created them.
  public let absent: [LogPosition]

  public init(entries: [Entry], absent: [LogPosition]) {
    self.entries = entries
    self.absent = absent
  }
}
