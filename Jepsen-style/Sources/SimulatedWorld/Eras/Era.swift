internal import Determinism
internal import Faults
internal import Histories
internal import KeyValueStore
internal import RaftTypes
internal import WriteAheadLog

/// The part of a run between two disasters. Each era is a `SimulatedCluster` of its own, with the
/// same machines, and checkers that start from the state that the disaster left.
struct Era {
  /// Draws everything about disasters, so that they do not shift the other random streams.
  var random: SeededRandom
  var number = 1
  var disastersLeft = 0
  /// Whether handshakes treat non-members as members. That demands more of Raft than production
  /// does, where only late frames of a removed node arrive.
  var admitsNonMembers: Bool
  /// All machines as they were at one instant of this era.
  var image: EraOrigin?
  /// The snapshots that the operator has saved, in this era and earlier ones.
  var snapshots: [SavedState] = []
  /// The index in `snapshots` of the one that the last disaster restored.
  var restoredSnapshot: Int?
  var numbers = IssuedNumbers()
  /// The correct wall clock minus simulation time, in milliseconds. Nodes are up to a second ahead.
  var wallOffset: Int64 = 1_000_000_000
  /// The other era whose nodes run on some of the machines, and respond to handshakes there.
  weak var neighbor: SimulatedCluster?

  init(seed: UInt64, mayHaveDisasters: Bool) {
    random = SeededRandom(seed: seed ^ 0x4552_4153_0002)
    if mayHaveDisasters, random.chance(1, in: 5) { disastersLeft = 1 + Int(random.below(2)) }
    admitsNonMembers = disastersLeft == 0
  }

  var hasDisasters: Bool { number > 1 || disastersLeft > 0 }
}

/// What an era after the first starts from.
struct EraOrigin {
  var cluster: ClusterID
  /// Stopped machines. Those that are `isPermanentlyDown` start later.
  var nodes: [SimulatedNode]
  var oracle: SafetyOracle
  var registers = HistoryRecorder()
  var lists = HistoryRecorder()
  /// No entry after this index comes from an earlier era.
  var lastIndex: LogIndex
  var time = Instant(nanoseconds: 0)
  var transcript: EventTraceHasher?
  /// Written values and disk IDs stay unique over the whole run.
  var nextValue: UInt64 = 0
  var incarnations: UInt64 = 0
}

/// A state that can be restored, with the oracle that knows its history.
struct SavedState {
  let store: Store
  let descriptor: SnapshotDescriptor
  let oracle: SafetyOracle
}
