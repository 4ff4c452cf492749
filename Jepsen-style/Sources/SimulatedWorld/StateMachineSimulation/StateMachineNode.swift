internal import Determinism
internal import RaftCore
internal import RaftTypes
internal import SimulatedStorage
internal import WriteAheadLog

/// A simulated host. Its disk and clock outlive its process.
final class StateMachineNode<Machine: ReplicatedStateMachine> {
  let nodeIndex: Int
  let id: NodeID
  let disk = SimulatedDisk()
  var clock: NodeClock
  var process: StateMachineProcess<Machine>?
  var runID = 0
  var lostPower = false
  var pausedUntil: Instant?
  var backlog: [StateMachineSimulationEvent] = []
  var stalledUntil = Instant(nanoseconds: 0)

  init(_ nodeIndex: Int, _ clock: NodeClock) {
    self.nodeIndex = nodeIndex
    id = NodeID(UInt64(nodeIndex) + 1)
    self.clock = clock
  }
}

/// One run of a node's process: the Raft core, the state machine under test and their pending work.
final class StateMachineProcess<Machine: ReplicatedStateMachine> {
  /// A queued snapshot or log read job.
  enum SnapshotWork {
    case write(SnapshotDescriptor, [UInt8])
    case store(SnapshotChunk)
    case send(SnapshotSendRequest)
    case readBack(LogReadRequest)
  }

  var core: RaftNode
  var machine: Machine
  var applied: LogIndex
  let storage: SimulatedStorageWorker
  var inputs: [Input] = []
  var timerAt = Instant.distantFuture

  /// Messages held until the pending hard state writes are durable.
  var heldMessages: [Envelope] = []
  var hardStatesInFlight = 0
  /// Pending client commands, by log index.
  var pending: SortedMap<LogIndex, (operation: Int, term: Term)> = SortedMap()
  /// Linearizable reads waiting for their read index to be applied.
  var waiting: [ConfirmedRead] = []

  // Queued snapshot and log read jobs, oldest first.
  var work: [SnapshotWork] = []
  var isWorking = false
  var isWriting = false
  var entriesSinceMark: UInt64 = 0
  var isMarkProposed = false
  var checksum: StateChecksum?
  var incoming: SnapshotReceiver<SimulatedDisk>?
  /// Received snapshots that are waiting to be registered with the log, in order.
  var adopting: [SnapshotDescriptor] = []
  var loaded: (snapshot: SnapshotDescriptor, machine: Machine)?

  init(_ core: RaftNode, _ machine: Machine, applied: LogIndex, _ storage: SimulatedStorageWorker) {
    self.core = core
    self.machine = machine
    self.applied = applied
    self.storage = storage
  }
}
