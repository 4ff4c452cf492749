package import Exemptions
public import Faults

/// Counters from a simulation run, used for reports and coverage checks.
public struct SimulationStatistics: Hashable, Sendable, Codable {
  public var events = 0
  public var turns = 0
  public var frames = 0
  public var operations = 0
  public var answered = 0
  public var faults = FaultCounts()
  /// The number of faults generated, including those that were skipped to minimize a failure or had
  /// no suitable target.
  public var faultsDrawn = 0
  public var faultsInjected = 0
  /// The number of checks that found an address on several nodes, where that is tolerated.
  public var rivalHolders = 0
  /// How often the liveness check had to restart stopped nodes because the chosen quorum could not
  /// make progress alone, for example when a torn log record looked corrupt.
  public var reinforced = 0
  /// Virtual time, in nanoseconds.
  public var simulated: UInt64 = 0
  package var situations = Counts<Situation>()
  package var exemptions = Counts<SimulatorExemption>()

  public init() {}

  /// The names of the situations that were reached, and of the exemptions that were applied.
  package var reached: [String] {
    situations.keys.map(\.rawValue) + exemptions.keys.map(\.rawValue)
  }

  /// Adds the counters of another run.
  public static func += (a: inout SimulationStatistics, b: SimulationStatistics) {
    a.events += b.events
    a.turns += b.turns
    a.frames += b.frames
    a.operations += b.operations
    a.answered += b.answered
    a.faults += b.faults
    a.faultsDrawn += b.faultsDrawn
    a.faultsInjected += b.faultsInjected
    a.rivalHolders += b.rivalHolders
    a.reinforced += b.reinforced
    a.simulated += b.simulated
    a.situations += b.situations
    a.exemptions += b.exemptions
  }
}
