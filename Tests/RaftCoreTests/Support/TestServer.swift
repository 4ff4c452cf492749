import Determinism
import RaftCore
import RaftTypes

/// A Raft node with its disk, state machine and unsent messages.
struct TestServer {
  let id: NodeID
  var disk: TestDisk
  /// Disks that this server used before they were replaced.
  var formerDisks: [TestDisk] = []
  /// Whether the state machine has diverged and reports wrong hashes.
  var hasDiverged = false
  /// XORed into the hashes of a diverged server. Servers with equal values agree with each other.
  var hashError: UInt64 = 0xbad
  /// The last state checksum reported.
  var checksum: StateChecksum?
  /// On the heap, because every lookup of a server copies the server.
  private var boxedCore: [RaftNode?] = [nil]
  /// Incremented on every start, so that events from earlier runs are ignored.
  var runID: UInt64 = 0
  /// The last index applied to the state machine.
  var applied = LogIndex.zero
  /// Messages that wait for a hard state to become durable.
  var held: [(hardState: HardState, envelope: Envelope)] = []
  /// The last hard state submitted to the disk in this run.
  var issued: HardState?
  var lastSequence: UInt64 = 0
  /// Progress of the incoming snapshot transfer.
  var receiving: (position: LogPosition, received: UInt64)?

  init(id: NodeID, disk: TestDisk) {
    self.id = id
    self.disk = disk
  }

  /// Nil while the server is down.
  var core: RaftNode? {
    get { boxedCore[0] }
    _modify { yield &boxedCore[0] }
  }

  var isUp: Bool { boxedCore[0] != nil }

  var nextDeadline: Instant { boxedCore[0]?.nextDeadline ?? .distantFuture }

  /// Whether a disk of this server holds this position, or did.
  func everHeld(_ position: LogPosition) -> Bool {
    disk.everHeld(position) || formerDisks.contains { $0.everHeld(position) }
  }

  mutating func dropVolatileState() {
    core = nil
    held = []
    issued = nil
    receiving = nil
    lastSequence = 0
    checksum = nil
    // A restart rebuilds a correct state from the log or a valid snapshot.
    hasDiverged = false
  }
}
