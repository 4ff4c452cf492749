public import BinaryCodec
public import RaftTypes

/// A deterministic state machine that a cluster replicates.
///
/// Every node applies the same commands in the same order. Responses and states may depend only on
/// the previous state, the command and the log time, not on clocks, randomness or `Dictionary`
/// order (pitfall 54). `StateMachineSimulation` compares `stateHash` on all nodes at every index.
public protocol ReplicatedStateMachine {
  /// The state before the first command.
  init()

  /// Restores the state from the output of `snapshot()`, possibly another node's.
  init(restoring snapshot: Bytes)

  /// Applies a command and returns the response. A malformed command must leave the state
  /// unchanged.
  ///
  /// - Parameter time: The leader's timestamp in the log entry, which never decreases.
  mutating func apply(_ command: Bytes, at time: LogTime) -> Bytes

  /// Evaluates a read-only query against the current state.
  func query(_ query: Bytes) -> Bytes

  /// Serializes the complete state.
  func snapshot() -> Bytes

  /// A hash of the state. Equal states must have equal hashes on every node and in every build.
  var stateHash: UInt64 { get }
}
