public import RaftTypes

/// The state that `WriteAheadLog.open` recovered from a data directory.
public struct Recovery: Equatable, Sendable {
  public let identity: DiskIdentity
  /// The Raft hard state (term and vote) saved under the disk's current incarnation ID.
  public let ballot: HardState
  /// The initial state for the state machine.
  public let state: RecoveredState
  /// Snapshots that are damaged and could be repaired from other nodes, newest first.
  public let damaged: [LogPosition]
  /// The log entries, without gaps. They start no later than the first index after the snapshot.
  /// Entries that the snapshot already covers may be included, for slow followers. The array is
  /// empty if the disk holds only a snapshot, whether valid or corrupt.
  public let slots: [LogSlot]
  /// Repairs and warnings from recovery, in order, to be shown to the operator.
  public let notes: [LogRecoveryDiagnostic]
  /// The first index that is not proven to have been synced. Corrupt entries from here on may be a
  /// torn write. This is the start of the last batch of appends, unless an idle second or a clean
  /// stop followed that batch.
  package var possiblyTornFrom: LogIndex?
  /// The recorded end of the synced log, if the disk has since lost entries up to there.
  package var lostEnd: LogPosition?
  /// Parallel to a prefix of `slots`: the `Entry.weight` of each command whose payload was not
  /// loaded because of `LogLoadLimit`, or zero if it was loaded.
  package var unloadedWeights: [UInt32] = []

  /// The snapshot to restore the state machine from. Nil if the log is replayed from entry 1, or if
  /// the required snapshot is corrupt.
  public var snapshot: SnapshotFile? {
    switch state {
    case .intact(let snapshot): snapshot
    case .lost: nil
    }
  }
}

/// Whether the state machine can be rebuilt from this node's disk, and from which snapshot.
public enum RecoveredState: Equatable, Sendable {
  /// The state can be restored from the snapshot, or, if that is nil, by replaying the log from
  /// entry 1.
  case intact(SnapshotFile?)
  /// The log starts after a snapshot that cannot be restored, and no older snapshot can be used
  /// instead. The node can store and acknowledge entries and vote, but cannot apply entries until
  /// it gets a valid snapshot.
  case lost(UnrestorableSnapshot)
}

/// A snapshot on the disk that cannot be restored.
public struct UnrestorableSnapshot: Hashable, Sendable {
  /// The position of the last log entry that the snapshot covers, parsed from the file name. That
  /// entry is committed, because snapshots contain only committed entries.
  public let position: LogPosition
  /// The descriptor from the file header, or nil if neither header copy is valid.
  public let descriptor: SnapshotDescriptor?
  /// Whether the file can be repaired with chunks from other nodes. False if the snapshot was
  /// quarantined because the state in it is incorrect.
  public let isRepairable: Bool

  public init(position: LogPosition, descriptor: SnapshotDescriptor?, isRepairable: Bool = true) {
    self.position = position
    self.descriptor = descriptor
    self.isRepairable = isRepairable
  }
}

/// A repair made or a problem detected while opening the log.
public enum LogRecoveryDiagnostic: Hashable, Sendable {
  /// An incomplete write at the end of the log was truncated. Unless the disk is faulty, its
  /// entries were never acknowledged.
  case tornTailCut(path: String, offset: Int)
  /// A record's body is corrupt. Its entries are marked faulty until the leader resends them.
  case faultyRecord(path: String, offset: Int, first: LogPosition, last: LogPosition)
  /// One of a record's two header copies is corrupt, so the other was used.
  case identityRestored(path: String, offset: Int)
  /// One of a file's two redundant copies was corrupt or stale and has been rewritten.
  case copyRewritten(path: String, copy: Int)
  /// One copy of a snapshot's header is lost and cannot be rewritten; the other one is used.
  case copyLost(path: String, copy: Int)
  /// The hard state was lost or discarded, so the node's earlier votes are unknown. The node keeps
  /// its log, but takes a new disk incarnation ID, so that the cluster treats the disk as one that
  /// has never voted.
  case incarnationRenewed(from: DiskIncarnation, to: DiskIncarnation)
  /// A snapshot file is corrupt.
  case snapshotDamaged(path: String, offset: Int, finding: String)
  /// The newest snapshot is corrupt, so the state is rebuilt from the previous snapshot and the
  /// log.
  case fellBack(to: LogPosition)
  /// The newest snapshot is corrupt and the state cannot be rebuilt locally, so it must be fetched
  /// from other nodes.
  case stateLost(at: LogPosition)
  /// The log was discarded because it ended before the snapshot or conflicted with it (Raft §7).
  case logReplaced(by: LogPosition)
  /// A file that a crash left unfinished was removed.
  case unfinishedRemoved(path: String)
  /// The disk is too full to create the reserve file, which sets aside space for compaction. Writes
  /// are rejected once the current log segment is full.
  case reserveMissing
  /// A sector could not be read and is treated as corrupt.
  case unreadableSector(path: String, offset: Int)
}

/// A completed snapshot file on disk.
public struct SnapshotFile: Hashable, Sendable {
  public let descriptor: SnapshotDescriptor
  /// The path of the snapshot file, relative to the data directory.
  public let path: String
  /// Length of the file in bytes.
  public let size: Int

  public init(descriptor: SnapshotDescriptor, path: String, size: Int) {
    self.descriptor = descriptor
    self.path = path
    self.size = size
  }
}
