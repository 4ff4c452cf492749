public import BinaryCodec
public import Determinism

/// A client's request to a replicated state machine.
public enum StateMachineRequest: Hashable, Sendable {
  /// A write that is replicated through the log.
  case command(Bytes)
  /// A linearizable read.
  case query(Bytes)
}

/// A client request with its timing and outcome.
public struct StateMachineOperation: Sendable {
  /// The outcome as observed by the client.
  public enum Outcome: Hashable, Sendable {
    case answered(Bytes)
    /// The request had no effect and never will.
    case refused
    /// No response arrived. The request may have taken effect, or still may.
    case unknown
  }

  public let client: Int
  public let call: StateMachineRequest
  public let began: Instant
  public internal(set) var ended: Instant?
  public internal(set) var outcome = Outcome.unknown
  /// The linearization point: a command's log index, or the applied index at which a query was
  /// served.
  public internal(set) var point: UInt64?
}

/// Generates the client requests of a simulation and checks the result.
public protocol StateMachineWorkload {
  associatedtype Machine: ReplicatedStateMachine

  /// Returns an idle client's next request. All randomness must come from `random`.
  mutating func next(for client: Int, _ random: inout SeededRandom) -> StateMachineRequest

  /// Checks the workload's own invariants after the built-in checks pass. Returns a description of
  /// the violation, or nil.
  ///
  /// - Parameters:
  ///   - history: All operations, ordered by start time.
  ///   - machine: The final state of all nodes.
  func objection(to history: [StateMachineOperation], _ machine: Machine) -> String?
}
