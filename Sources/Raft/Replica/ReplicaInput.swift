package import AddressOwnership
package import ClientProtocol
package import Determinism
package import KeyValueStore
package import NetworkTypes
package import PeerProtocol
package import RaftCore
package import RaftTypes
package import WriteAheadLog

/// An event that drives the replica. It is passed in with the time at which it occurred.
package enum ReplicaInput: Sendable {
  case frame(PeerFrame, from: NodeID)
  /// A peer connection closed.
  case linkLost(NodeID, PeerDisconnect)
  /// A peer reported its disk incarnation (data directory identity) in a handshake. It may differ
  /// from the one recorded in the membership.
  case peerDisk(NodeID, DiskIncarnation)
  /// The highest feature level that both this peer and this node support.
  case peerLevel(NodeID, FeatureLevel)
  /// This peer refused a connection, because it does not know this node as a member.
  case rejected(by: NodeID)
  /// A second process at the given address is using the given member's ID and disk incarnation.
  /// This input is sent repeatedly while both processes are running.
  case duplicateNode(NodeID, at: String)
  /// A disaster recovery has replaced this node's cluster with a newer generation (recovery epoch),
  /// so the node must stop taking part in Raft. Nil lifts the suspension.
  case superseded(SupersedingEpoch?)
  /// The reason that backups are failing, or nil once they succeed again.
  case backupError(String?)
  /// The backups have been compared with the log. If they show a rollback, it is reported until the
  /// store has reached the given revision.
  case backupsCompared(rollback: Revision?)
  /// Host information to include in this node's status.
  indirect case details(NodeProcessInfo, conditions: [NodeCondition])
  /// The transport could not send this frame, so the peer definitely did not receive it.
  case unsent(PeerFrame, to: NodeID)
  /// A local client's request. The response carries the same tag.
  case call(ClientCall, tag: UInt64)
  /// A local client opens a watch. Its notifications carry the same tag.
  case subscribe(ClientCall, tag: UInt64)
  /// The watch client is ready for the next notification.
  case requestNext(tag: UInt64)
  /// The watch client requests a progress notification once it has caught up.
  case requestProgress(tag: UInt64)
  case unsubscribe(tag: UInt64)
  /// The result of a background history search for a watch.
  case changesFound(UInt64, Result<ChangePage, StoreRejection>)
  /// The result of a read that ran as a `BackgroundKVStoreJob`.
  case scanned(RequestID, ClientReply)
  /// A background thread finished applying a large log entry. Carries the resulting store.
  indirect case applied(job: UInt64, Store, CommandResult?)
  /// Completions from the storage thread, in job order.
  case hardStateSaved(HardState)
  case logSynced(LogWriteCompletion)
  /// Whether the disk is full. While it is, storage jobs are delayed rather than dropped.
  case diskFull(Bool, cause: SpaceShortage = .bytes)
  case diskUsage(bytes: UInt64)
  case diskProbed(DiskProbeResult)
  indirect case files(FileLossEvent)
  /// The TCP segments sent to a peer and lost. Reported once a second for each connected voter.
  case segments(SegmentCounts, to: NodeID)
  /// Whether the process is close to its memory limit.
  case memoryLow(Bool)
  /// The process's memory use. Sent at each measurement while `isHigh`, and once afterwards.
  case memoryUse(MemoryUse)
  /// This node's own snapshot is durable.
  case snapshotWritten(SnapshotDescriptor, bytes: UInt64)
  /// The snapshot could not be written. The next `snapshotMark` log entry triggers another attempt.
  case snapshotFailed(LogPosition, cause: SpaceShortage? = nil)
  /// The result of `SnapshotJob.send`, or nil if the snapshot could not be read.
  case chunkRead(SnapshotChunk?, to: NodeID)
  /// The result of `SnapshotJob.store`, with the bytes stored so far, or nil if it failed.
  case chunkStored(LogPosition, received: UInt64?)
  /// A received snapshot is complete, verified and durable. Carries the store that was loaded from
  /// it.
  indirect case snapshotLoaded(SnapshotDescriptor, Store)
  /// The local snapshot file at this log position is corrupt.
  case snapshotDamaged(LogPosition)
  /// The on-disk record holding these entries, all of one term, is corrupt.
  case recordDamaged(first: LogPosition, last: LogPosition)
  /// The result of `SnapshotJob.readLog`: the readable entries, in ascending order.
  case logRead(LogReadRequest, [Entry])
  /// The result of `SnapshotJob.repair`. A fully repaired file is also reported as
  /// `snapshotLoaded`.
  case repair(LogPosition, RepairProgress)
  /// The result of `SnapshotJob.readChunk`.
  case repairChunkRead(SnapshotRepairChunk, to: NodeID)
  case address(VIPOwnershipEvent)
  /// A human-readable reason that this node cannot hold the virtual IP, such as a missing vipguard
  /// helper or a link that is down. Nil clears it.
  case addressProblem(String?)
  /// Why the host cannot tell whether clients reach the VIP. It affects status, not leadership.
  case addressUnverified(String?)
  /// Whether the certificate that this node presents to clients is outside its validity period, or
  /// the files that client access needs have not loaded.
  case certificateInvalid(Bool)
  /// Connections to the virtual IP that were opened or closed on this node.
  case flows(opened: [Flow], closed: [Flow])
  /// Reports the host's initial or changed lease policy for the virtual IP. The policy bounds how
  /// long the address can stay active after a failure.
  case addressLeasePolicy(AddressLeasePolicy)
  /// A service address changed state on this host.
  case service(IPAddress, ServiceAddressEvent)
  /// The maximum time that this host may keep serving a service address after its lease on that
  /// address expires, even if its processes fail.
  case serviceExpiryMargin(TimeSpan)
  /// This host's update on the load balancers of an address that it holds.
  indirect case balancer(BalancerUpdate)
  /// The result of this host's probe of an address.
  indirect case path(PathReport)
  /// A timer tick that makes the replica check its deadlines.
  case timePassed
  /// Hands over service addresses and leadership, drains the clients, and then stops.
  case stop
  /// The result of `VIPHostAction.drain`.
  case addressDrained
  /// The result of `ReplicaEffects.drainsClients`.
  case clientsDrained
}
