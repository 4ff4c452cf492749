package import ClientProtocol
package import Determinism
package import KeyValueStore
package import PeerProtocol
package import RaftCore
package import RaftTypes
package import VirtualIP

/// Work for the storage thread, done and answered in order.
package enum StorageJob: Hashable, Sendable {
  /// Both copies written and synced; answered by `ballotSaved`.
  case ballot(Ballot)
  /// Answered by `logSynced` once it is durable. Adjacent writes share one sync.
  case log(LogWrite)
  /// Segments up to here may be recycled; no answer.
  case compact(LogIndex)
  /// The records of these entries on the disk are damaged: write them again; no answer.
  case restore([Entry])
}

/// Work for the snapshot threads, which read and write what is large.
package enum SnapshotJob: Sendable {
  /// Write this immutable view; answered by `snapshotWritten` or `snapshotFailed`.
  case write(SnapshotDescriptor, StoreView)
  /// Read one chunk of an own snapshot for a follower; answered by `chunkRead`.
  case send(SnapshotSend)
  /// Keep a chunk of the leader's snapshot; answered by `chunkStored`, and by `snapshotLoaded`
  /// after the last.
  case store(SnapshotChunk)
  /// Continue to repair this node's damaged snapshot file, with a piece of another node's file
  /// where it stopped; answered by `mending`.
  case mend(LogPosition, SnapshotPiece?)
  /// Read a piece of an own snapshot file for a node whose file is damaged; answered by
  /// `pieceRead`.
  case readPiece(PieceRequest, for: NodeID)
  /// Read entries of the log back from its files; answered by `recalled`.
  case recall(Recall)
  /// The state was wrong at this index: own snapshots from there on must not be restored. No
  /// answer.
  case condemn(LogIndex)
}

/// A frame and its addressee.
package struct Outbound: Hashable, Sendable {
  package let to: NodeID
  package let frame: PeerFrame

  package init(to: NodeID, frame: PeerFrame) {
    self.to = to
    self.frame = frame
  }
}

/// An answer to a client of this node.
package struct Answer: Hashable, Sendable {
  package let tag: UInt64
  package let reply: ClientReply
}

/// What a person who reads the node's log wants to know.
package enum ReplicaEvent: Hashable, Sendable {
  case leading(Term)
  case following(NodeID, Term)
  case campaigning(Term)
  /// No leader is known in this term.
  case leaderless(Term)
  case wroteSnapshot(LogPosition, bytes: UInt64)
  case installedSnapshot(LogPosition)
  case refusedSnapshot(LogPosition, reason: String)
  /// The snapshot file is damaged, and is mended from other nodes' files.
  case mendingSnapshot(LogPosition)
  case mendedSnapshot(LogPosition, pieces: UInt64)
  /// So many entries from there on rotted on the disk, and were written anew.
  case restoredEntries(LogPosition, count: Int)
  case changedMembership(Membership)
  case changedLevel(Level)
  /// This node's state differs from what a quorum has; it waits for another's.
  case quarantined(Quarantine)
  /// This node leads and does not get the virtual IP, for this reason. Told again while it lasts.
  case lacksAddress(reason: String)
  /// This node is unfit to lead, and a follower is fit.
  case transfersLeadership(reason: String)
}

/// Why a node must not go on.
package enum ReplicaFault: Error, Hashable, Sendable {
  /// No quorum shares a state at this mark: nobody knows what is right.
  case diverged(at: LogIndex)
  /// The log goes on in ways that this program does not know.
  case unknownLevel(Level, at: LogIndex)
  /// This node's disk holds less than it acknowledged. After `WriteAheadLog.forgetPromises` the
  /// node may begin again on it, at once and by itself.
  case oldCopy(OldCopy)
}

/// The members to keep connections to, those among them whom an uncommitted configuration leaves
/// out.
package struct PeerSet: Hashable, Sendable {
  package let members: SortedMap<NodeID, Member>
  package let configuration: LogIndex
  /// Who does not understand it cannot take part.
  package let level: Level
}

/// What must now be done, in the order of these slots.
package struct ReplicaEffects: Sendable {
  /// First: a release must be complete before any frame, write or snapshot job below is carried
  /// out, or a successor could claim the address while it is held here.
  package var address: [AddressAction] = []
  package var frames: [Outbound] = []
  /// For the storage thread, in this order. The frames above do not wait for it; frames that must
  /// are kept back by the replica until the answer comes. The frames go first, because a follower's
  /// sync begins only when they have arrived.
  package var storage: [StorageJob] = []
  package var answers: [Answer] = []
  package var news: [WatchNews] = []
  package var snapshots: [SnapshotJob] = []
  package var scans: [Scan] = []
  /// Whom to connect to, when that has changed.
  package var peers: PeerSet?
  /// What this host does with service addresses; nothing waits for it.
  package var services: [ServiceDeed] = []
  /// All of them, when the table has changed.
  package var serviceTable: [ServiceEntry]?
  /// Who may do what, when that has changed.
  package var rights: RightsTable?
  /// The entries that became state, where `ReplicaSettings.makesBackups` asks for them.
  package var applied: [Entry] = []
  package var events: [ReplicaEvent] = []
  /// The node has handed over, or has waited long enough: the process may end.
  package var stopped = false
  /// The process must end at once, with this reason.
  package var fault: ReplicaFault?
  /// When the replica must be stepped again, at the latest.
  package internal(set) var nextDeadline = Instant.distantFuture

  package init() {}
}
