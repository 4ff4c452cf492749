package import ClientProtocol
package import Determinism
package import KeyValueStore
package import NetworkTypes
package import PeerProtocol
package import RaftCore
package import RaftTypes
package import VirtualIP
package import WriteAheadLog

/// Something that happened to a node; it reaches the replica with the instant at which it did.
package enum ReplicaInput: Sendable {
  case frame(PeerFrame, from: NodeID)
  /// A connection ended, with what had certainly not left on it.
  case linkLost(NodeID, LinkLoss)
  /// A connection to this peer told on which disk it is, whether that is the one the configuration
  /// names or not.
  case peerDisk(NodeID, DiskIncarnation)
  /// The highest level that this peer and this node both understand.
  case peerLevel(NodeID, Level)
  /// This peer refused a connection, because it does not know this node as a member.
  case rejected(by: NodeID)
  /// A second process says that it is this member, on the same disk: the one at this address was
  /// refused, or is why this node was. Repeated while both run.
  case copyMet(NodeID, at: String)
  /// A later recovery epoch supersedes this node; nil: none does any more.
  case superseded(Supersession?)
  /// Why this node's backups fail; nil: they work again.
  case backupFault(String?)
  /// What the host adds to this node's status.
  indirect case details(NodeDetails, remarks: [String])
  /// This frame will certainly not reach its peer.
  case unsent(PeerFrame, to: NodeID)
  /// A client of this node asks; the answer carries the same tag.
  case call(ClientCall, tag: UInt64)
  /// A client of this node follows something; what it hears carries the same tag.
  case subscribe(ClientCall, tag: UInt64)
  /// It has taken what it heard last, and wants the next.
  case wantsNews(tag: UInt64)
  /// It wants to hear how far it was told, once that is everything up to now.
  case wantsProgress(tag: UInt64)
  case unsubscribe(tag: UInt64)
  /// What a watch had missed.
  case changesFound(UInt64, Result<ChangePage, StoreRefusal>)
  /// The answer to a `Scan`.
  case scanned(Ticket, ClientReply)
  /// The store after an entry that was applied on another thread.
  indirect case applied(job: UInt64, Store, CommandResult?)
  /// The answers of the storage thread, in the order of its jobs.
  case ballotSaved(Ballot)
  case logSynced(LogCompletion)
  /// Whether the disk refuses writes for lack of space. The jobs wait; nothing is lost.
  case diskFull(Bool)
  case diskUsage(bytes: UInt64)
  /// Whether the process has come near the memory that it may take.
  case memoryShort(Bool)
  /// This node's own snapshot is durable.
  case snapshotWritten(SnapshotDescriptor, bytes: UInt64)
  /// It could not be written; the next mark tries again.
  case snapshotFailed(LogPosition)
  /// The answer to `SnapshotJob.send`.
  case chunkRead(SnapshotChunk, to: NodeID)
  /// The answer to `SnapshotJob.store`: bytes held so far.
  case chunkStored(LogPosition, received: UInt64)
  /// A received snapshot is complete, verified and durable, and this is its state.
  indirect case snapshotLoaded(SnapshotDescriptor, Store)
  /// This node's own snapshot file of this position was found damaged.
  case snapshotDamaged(LogPosition)
  /// The record of these entries of one term was found rotten on this node's disk.
  case recordDamaged(first: LogPosition, last: LogPosition)
  /// The answer to `SnapshotJob.recall`: those of its entries that could be read, ascending.
  case recalled(Recall, [Entry])
  /// The answer to `SnapshotJob.mend`; a whole file comes as `snapshotLoaded` besides.
  case mending(LogPosition, MendingProgress)
  /// The answer to `SnapshotJob.readPiece`.
  case pieceRead(SnapshotPiece, to: NodeID)
  case address(AddressEvent)
  /// Why this node could not hold the address if it led, in words for a person: it has no guard,
  /// say, or its link is down. Nil: nothing is in the way.
  case addressObstacle(String?)
  /// Connections through the virtual IP that this node, which holds it, accepted and that ended.
  case flows(opened: [Flow], closed: [Flow])
  /// What the host can enforce is known now, or has changed.
  case addressTerms(AddressTerms)
  /// What became of a service address on this host.
  case service(IPAddress, ServiceEvent)
  /// For how long beyond a sublease this host might answer for one, whatever becomes of its
  /// processes.
  case serviceSlack(TimeSpan)
  /// `nextDeadline` may have passed.
  case timePassed
  /// Hand over what this node leads, then stop.
  case stop
}
