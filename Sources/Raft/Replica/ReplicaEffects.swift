package import AddressOwnership
package import ClientProtocol
package import Determinism
package import KeyValueStore
package import PeerProtocol
package import RaftCore
package import RaftTypes
package import WriteAheadLog

/// Work for the storage thread, completed in order.
package enum StorageJob: Hashable, Sendable {
  /// Writes and syncs both copies of the hard state. Completes with `hardStateSaved`.
  case hardState(HardState)
  /// Completes with `logSynced` once durable. Adjacent writes share one sync.
  case log(LogWrite)
  /// Allows the log segment files up to this index to be recycled. No completion event is sent.
  case compact(LogIndex)
  /// Rewrites the corrupt on-disk records of these entries. No completion event is sent.
  case restore([Entry])
  /// Rebuilds the snapshot and log files from this state, if they are still lost.
  indirect case rewrite(StateImage)
}

/// Bulk file I/O for the snapshot threads.
package enum SnapshotJob: Sendable {
  /// Writes a snapshot file from an immutable view of the store. Completes with `snapshotWritten`
  /// or `snapshotFailed`.
  case write(SnapshotDescriptor, StoreView)
  /// Reads one chunk of a local snapshot for a follower. Completes with `chunkRead`.
  case send(SnapshotSendRequest)
  /// Stores a chunk of the leader's snapshot. Completes with `chunkStored`, plus `snapshotLoaded`
  /// after the last chunk.
  case store(SnapshotChunk)
  /// Continues repairing a corrupt snapshot file, optionally with a peer's chunk. Completes with
  /// `ReplicaInput.repair`.
  case repair(LogPosition, SnapshotRepairChunk?)
  /// Reads part of a local snapshot file for a peer whose copy is corrupt. Completes with
  /// `repairChunkRead`.
  case readChunk(SnapshotChunkRequest, for: NodeID)
  /// Reads entries back from the log files. Completes with `logRead`.
  case readLog(LogReadRequest)
  /// Invalidates local snapshots at or after this log index, because this node's state diverged
  /// from the cluster's. No completion event is sent.
  case invalidate(LogIndex)
}

/// A frame and its destination.
package struct OutboundFrame: Hashable, Sendable {
  package let to: NodeID
  package let frame: PeerFrame

  package init(to: NodeID, frame: PeerFrame) {
    self.to = to
    self.frame = frame
  }
}

/// A reply to a local client, with the tag that identifies the client's request.
package struct OutboundClientReply: Hashable, Sendable {
  package let tag: UInt64
  package let reply: ClientReply

  package init(tag: UInt64, reply: ClientReply) { (self.tag, self.reply) = (tag, reply) }
}

/// An event to write to the node's log for operators.
package enum ReplicaEvent: Hashable, Sendable {
  case leading(Term)
  case following(NodeID, Term)
  case campaigning(Term)
  /// No leader is known in this term.
  case leaderless(Term)
  case wroteSnapshot(LogPosition, bytes: UInt64)
  case installedSnapshot(LogPosition)
  case rejectedSnapshot(LogPosition, reason: String)
  /// A corrupt snapshot file is being repaired from peers' copies.
  case repairSnapshot(LogPosition)
  case repairedSnapshot(LogPosition, chunks: UInt64)
  /// `count` corrupt entries starting at this position were rewritten.
  case restoredEntries(LogPosition, count: Int)
  case changedMembership(Membership)
  case changedLevel(FeatureLevel)
  /// This node's state differs from the quorum's, so it waits for a snapshot.
  case quarantined(StateHashMismatch)
  case discarded(DiscardedEntries)
  /// Data files were deleted or changed. Repeated for each new error in rewriting them.
  case lostFiles(FileLoss)
  case rewroteFiles
  /// This leader cannot acquire the virtual IP. Repeated while the problem lasts.
  case lacksAddress(reason: String)
  /// This node is transferring leadership, because it is unfit to lead and a follower can take
  /// over.
  case transfersLeadership(reason: String)
}

/// A fatal error that stops the node.
package enum ReplicaError: Error, Hashable, Sendable {
  /// The voters' state hashes at this log index differ, and no quorum agrees on one.
  case diverged(at: LogIndex)
  /// The log requires a feature level that this binary does not support.
  case unknownLevel(FeatureLevel, at: LogIndex)
  /// The disk lost log entries that this node had acknowledged. The node may restart immediately
  /// with the same data directory, but must first give the directory a new identity (disk
  /// incarnation).
  case diskRolledBack(RolledBackDisk)
  /// The leader's log differs from this node's committed entries at or before this index. The node
  /// may restart without the snapshots from there on, and without a record of a clean stop.
  case forked(at: LogIndex)
}

/// The members to stay connected to, including those whose removal is not yet committed.
package struct PeerSet: Hashable, Sendable {
  package let members: SortedMap<NodeID, Member>
  package let configuration: LogIndex
  /// The cluster's feature level, which every peer must support.
  package let level: FeatureLevel
}

/// The actions that the caller must perform after `Replica.step`, in the order in which the
/// properties are declared.
package struct ReplicaEffects: Sendable {
  /// Virtual IP actions, which must be performed first. A release must complete before any frame is
  /// sent or any job is started, or the next leader could acquire the address while this host still
  /// has it.
  package var address: [VIPHostAction] = []
  package var frames: [OutboundFrame] = []
  /// Jobs for the storage thread, in order. Send `frames` first, so that followers can start
  /// syncing early. This is safe because the replica withholds any frame that depends on a pending
  /// write.
  package var storage: [StorageJob] = []
  package var responses: [OutboundClientReply] = []
  package var notifications: [WatchNotification] = []
  package var snapshots: [SnapshotJob] = []
  /// Whether to start a probe of the disk. Completes with `diskProbed`.
  package var probesDisk = false
  /// Whether the log has become idle, and should record its end. Has no completion.
  package var recordsSyncedEnd = false
  package var scans: [BackgroundKVStoreJob] = []
  /// The new peer set, if it changed.
  package var peers: PeerSet?
  /// Service address actions for this host. No other effect waits for them.
  package var services: [ServiceAddressAction] = []
  /// The full service address table, if it changed.
  package var serviceTable: [ServiceAddressEntry]?
  /// Other holders' updates for this host. Deliver them before `services`.
  package var balancerUpdates: [BalancerUpdate] = []
  /// The users and roles, if they changed.
  package var permissions: AuthTable?
  /// The entries applied in this step. Filled only if `ReplicaSettings.makesBackups` is set.
  package var applied: [Entry] = []
  /// The state hash after each of `applied`, until `ReplicaInput.backupsCompared`.
  package var appliedHashes: [UInt64] = []
  package var events: [ReplicaEvent] = []
  /// Whether to close the client listeners and drain all connections. Completes with
  /// `clientsDrained`.
  package var drainsClients = false
  /// Whether the process may exit, because the shutdown handover finished or timed out.
  package var stopped = false
  /// The process must end at once, with this reason.
  package var error: ReplicaError?
  /// The time by which `Replica.step` must be called again.
  package internal(set) var nextDeadline = Instant.distantFuture

  package init() {}
}
