internal import Determinism
public import RaftTypes

/// Identifies a local proposal or read. The caller chooses the ID and must not reuse it while the
/// request is pending.
public typealias RequestID = UInt64

/// A request to append a payload to the Raft log.
public struct Proposal: Hashable, Sendable {
  public let ticket: RequestID
  public let payload: Payload

  public init(ticket: RequestID, payload: Payload) {
    self.ticket = ticket
    self.payload = payload
  }
}

/// Reports that the log write with the given sequence number is durable.
public struct LogWriteCompletion: Hashable, Sendable {
  /// `LogWrite.sequence` of the last write that the sync covered.
  public let sequence: UInt64
  /// The last position written. Includes the term, because the index may since have been
  /// overwritten (pitfall 13).
  public let position: LogPosition

  public init(sequence: UInt64, position: LogPosition) {
    self.sequence = sequence
    self.position = position
  }
}

/// An event that drives the Raft node. It is passed in with the time at which it occurred.
public enum Input: Hashable, Sendable {
  /// A Raft message received from another member.
  case received(Envelope)
  /// Client writes to append, with the wall-clock time to record in their entries.
  case propose([Proposal], LogTime)
  /// Linearizable reads of this node's own clients.
  case read([RequestID])
  /// Linearizable reads that may use the leader lease instead of a heartbeat round. Assumes that
  /// clock drift stays within the bound of `TimeSpan.shortened`.
  case readByLease([RequestID])
  /// A timer tick that makes the node check its deadlines. Safe to send before `nextDeadline`.
  case timePassed
  case logDurable(LogWriteCompletion)
  /// The hard state was written and synced.
  case ballotDurable(HardState)
  /// A local snapshot is durable, so the log before it may be compacted.
  case snapshotTaken(SnapshotDescriptor)
  /// Reports how many bytes of the leader's snapshot have been stored.
  case chunkStored(LogPosition, received: UInt64)
  /// A snapshot offered by the leader is complete, verified and durable here, and ready to be
  /// installed.
  case snapshotReceived(SnapshotDescriptor)
  /// The result of a log read: the readable entries, in ascending order.
  case readBack(LogReadRequest, [Entry])
  /// These entries are corrupt on disk and have no copy in memory.
  case corrupted([LogPosition])
  /// Requests a leadership transfer. Nil selects the best follower. A transfer to the leader itself
  /// starts a new term.
  case transfer(to: NodeID?)
  /// Requests a membership change. The first configuration entry that the change appends is
  /// reported and committed like a proposal with this request ID. If the voters change, the leader
  /// first sends a round of heartbeats, and rejects the change unless a quorum of the new voters
  /// responds.
  case changeMembership(MembershipChange, RequestID)
  /// Reports the disk incarnation from a peer's handshake.
  case peerDisk(NodeID, DiskIncarnation)
  /// The connection to a peer broke: what was in flight to it may be lost.
  case peerReset(NodeID)
  /// The connection from this peer was closed by the peer's own kernel, after all its messages were
  /// delivered.
  case connectionLost(NodeID)
  /// Reports the applied index and the latest state checksum, which are sent in heartbeat replies.
  case applied(LogIndex, mark: StateChecksum?)
}
