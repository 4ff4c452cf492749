public import BinaryCodec
internal import Determinism

/// The content of a log entry.
public enum Payload: Hashable, Sendable {
  /// The initial cluster ID and membership. Always entry 1, in term 0, written to every disk by
  /// `cluster init`.
  case genesis(ClusterID, Membership)
  /// The first entry of a leader's term (§8). `claim` is opaque to consensus: the record with which
  /// the leader claims the virtual IP.
  case termStart(claim: Bytes)
  /// A new configuration; in force as soon as it is appended (§6).
  case membership(Membership)
  /// A command for the state machine. Raft does not interpret its bytes.
  case command(Bytes)
  /// An update to the record of the leader's ownership of the virtual IP. Raft does not interpret
  /// its bytes.
  case address(Bytes)
  /// Every node snapshots its state at this entry, so that snapshots can be compared across nodes.
  case snapshotMark
  /// Raises the cluster's feature level. A build that does not support the level must not apply
  /// later entries.
  case level(FeatureLevel)
}

/// One entry of the replicated log.
public struct Entry: Hashable, Sendable {
  public let position: LogPosition
  /// The leader's wall-clock time when the entry was appended. Never earlier than the previous
  /// entry's time.
  public let logTime: LogTime
  public let payload: Payload

  public init(position: LogPosition, logTime: LogTime, payload: Payload) {
    self.position = position
    self.logTime = logTime
    self.payload = payload
  }

  @inlinable public var term: Term { position.term }
  @inlinable public var index: LogIndex { position.index }

  /// The size in bytes used for flow control and batching: the payload plus a fixed overhead.
  public var weight: Int {
    switch payload {
    case .command(let bytes), .termStart(claim: let bytes), .address(let bytes): 32 + bytes.count
    case .genesis(_, let membership), .membership(let membership):
      32 + 64 * membership.members.count
    case .snapshotMark, .level: 32
    }
  }
}

/// What was recovered from disk for one log index: an intact entry, or only the term and index of
/// an entry whose body is corrupt (`faulty`). A corrupt entry still counts when logs are compared
/// in elections, but is not acknowledged until it is repaired.
public enum LogSlot: Hashable, Sendable {
  case entry(Entry)
  case faulty(LogPosition)

  @inlinable public var position: LogPosition {
    switch self {
    case .entry(let entry): entry.position
    case .faulty(let position): position
    }
  }
}
