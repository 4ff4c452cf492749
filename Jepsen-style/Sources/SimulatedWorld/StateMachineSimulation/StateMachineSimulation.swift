internal import Determinism
public import Faults

/// Tests a custom state machine under faults, using Quoin's unmodified Raft core and write-ahead
/// log with a simulated network, disks and clocks. The seed determines the run.
///
/// The simulation checks that:
/// - All nodes have the same state at the same log index.
/// - Each acknowledged command is in the log once and got the correct response.
/// - Operations are linearizable (Raft §8).
/// - The cluster makes progress once all faults are healed.
///
/// It then calls `objection(to:_:)` to check the workload's own invariants.
public struct StateMachineSimulation<Workload: StateMachineWorkload> {
  /// The result of a simulation run.
  public struct Report: Sendable {
    /// The violated invariant, or nil if the run passed.
    public let violation: SimulationViolation?
    /// A hash of all events. Equal for equal seeds, in every build.
    public let hash: UInt64
    public let history: [StateMachineOperation]
    public let events: Int
    public let crashes: Int
    public let snapshots: Int
    public let installs: Int
  }

  public let seed: UInt64
  public let nodes: Int
  public let profile: FaultProfile
  private let workload: Workload

  /// - Parameter nodes: The number of voters, from 1 to 7.
  public init(seed: UInt64, nodes: Int = 3, profile: FaultProfile = .swarm, _ workload: Workload) {
    precondition((1...7).contains(nodes), "StateMachineSimulation: \(nodes) nodes")
    self.seed = seed
    self.nodes = nodes
    self.profile = profile
    self.workload = workload
  }

  /// Runs the simulation.
  /// - Parameter tell: Receives one trace line per event, in the format of `faultlab replay`.
  public func run(tell: ((String) -> Void)? = nil) -> Report {
    var random = SeededRandom(seed: seed)
    var parameters = SwarmConfiguration(profile, nodes: nodes, &random)
    parameters.nodes = nodes
    // Snapshot often, so that restarts load snapshots and lagging nodes need them.
    parameters.markEntries = min(parameters.markEntries, 40)
    let world = StateMachineCluster(parameters, workload, &random, trace: tell)
    var violation: SimulationViolation?
    do throws(SimulationViolation) {
      try world.bootstrap()
      try world.runToCompletion()
    } catch {
      violation = error
      world.note("!!", error.description)
    }
    return Report(
      violation: violation, hash: world.transcript.hash, history: world.history,
      events: world.transcript.events, crashes: world.crashes, snapshots: world.snapshots,
      installs: world.installs)
  }
}
