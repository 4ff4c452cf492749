package import ClientProtocol
package import KeyValueStore
package import RaftTypes

/// File I/O that `BackupScheduler` requests and `BackupJobRunner` performs.
package enum BackupJob: Sendable {
  /// Each queue runs its jobs in order. The log's backups continue while a snapshot is written,
  /// which can take minutes.
  package enum Queue: Sendable { case log, snapshot }

  /// The node's applied state, and its circumstances at that moment.
  package struct NodeState: Sendable {
    let end: SnapshotDescriptor
    let view: StoreView
    /// The wall clock, in seconds since 1970.
    let now: UInt64
    /// Whether a second copy of the state fits into memory, so that a snapshot can be decoded.
    let canDecode: Bool
    /// The bytes that backups must leave free on the data's disk.
    let reserve: Int

    package init(
      _ end: SnapshotDescriptor, _ view: StoreView, now: LogTime, canDecode: Bool, reserve: Int
    ) {
      (self.end, self.view, self.now) = (end, view, now.milliseconds / 1000)
      (self.canDecode, self.reserve) = (canDecode, reserve)
    }
  }

  /// What the deletion of old chains must know beyond the directory's listing.
  package struct Retention: Sendable {
    /// The snapshot of the newest chain, which is never deleted.
    var newest: BackupFile?
    /// The start time of a snapshot that is not yet verified, and so replaces no other.
    var pendingSince: UInt64?
    /// Snapshots known to be corrupt despite valid headers.
    var corrupt: [BackupFile] = []

    package init(newest: BackupFile? = nil) { self.newest = newest }
  }

  package enum Outcome: Sendable {
    case done
    case failed(cause: String, wasCostly: Bool)
    /// - Parameter latestSecond: The latest time in the files of this node, and of any node.
    /// - Parameter rollback: The revision that ends the report of the rollbacks on record.
    case opened(
      BackupPlanner, since: UInt64, latestSecond: (own: UInt64, any: UInt64), rollback: Revision?)
    /// The heartbeat file is not the one that this process wrote last.
    case heartbeatDiffers
    /// There is room on the data's disk, but less than twice the reserve.
    case crowded(room: Int)
    case wrote(BackupFile)
    case damaged(BackupFile, cause: String, isCorrupt: Bool)
  }

  case open(snapshotInterval: UInt64)
  case compareHeartbeat(after: BackupFile, LogTime)
  case markRollback(BackupFile)
  case makeRoom(bytes: Int, reserve: Int, Retention)
  case writeLog(ArraySlice<Entry>, SnapshotDescriptor, createdAt: UInt64)
  case probe([BackupFile])
  case writeHeartbeat(SnapshotDescriptor, LogTime, after: BackupFile)
  case writeSnapshot(NodeState, createdAt: UInt64, Retention)
  case scrub([BackupFile])
  /// Deletes the chains beyond `keep`, and fails if the directory has another cluster's files.
  case prune(keep: Int, Retention)

  package var queue: Queue {
    switch self {
    case .open, .compareHeartbeat, .markRollback, .makeRoom, .writeLog, .probe, .writeHeartbeat:
      .log
    case .writeSnapshot, .scrub, .prune: .snapshot
    }
  }
}
