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

  /// What pruning must know beyond the directory listing. Pruning deletes whole chains: a snapshot
  /// and the log files that follow it.
  package struct Retention: Sendable {
    /// The snapshot of the newest chain, which is never deleted.
    var newest: BackupFile?
    /// The start time of the snapshot being written. Pruning ignores it until it is verified.
    var pendingSince: UInt64?
    /// Snapshots known to be corrupt despite valid headers.
    var corrupt: [BackupFile] = []

    package init(newest: BackupFile? = nil) { self.newest = newest }
  }

  package enum Outcome: Sendable {
    case done
    /// `wasCostly` is true if the job filled the disk or failed only after writing its file.
    case failed(cause: String, wasCostly: Bool)
    /// - Parameter latestSecond: The latest time in the files of this node, and of any node.
    /// - Parameter rollback: The revision in the last rollback marker, if there is one. Lower
    ///   revisions may have been issued before that rollback.
    case opened(
      BackupPlanner, since: UInt64, latestSecond: (own: UInt64, any: UInt64), rollback: Revision?)
    /// The heartbeat file is not the one that this process wrote last.
    case heartbeatDiffers
    /// The backups share the data's disk, which has less than twice the reserve free. `room` is the
    /// bytes of log files after which to start a new snapshot.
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
