package import SimulatedWorld
internal import SmallWorlds

/// A unit of work for a `SimulationWorker` process.
package enum SimulationJob: Hashable, Sendable, Codable {
  case seed(Simulation)
  /// Model-checks every order of events in a three-node cluster, from just after an election, while
  /// a disk write is still pending. Seeds rarely produce some of these orders.
  case orders
  /// Crashes the process at each step of writing the write-ahead log in turn, and follows each
  /// crash with a power loss.
  case deaths

  /// What a job found.
  package struct Result: Sendable, Codable {
    /// A hash of all events of a seed.
    package var hash: UInt64 = 0
    package var violation: SimulationViolation?
    package var statistics = SimulationStatistics()
    package var processorSeconds = 0.0

    package init(violation: SimulationViolation? = nil) { self.violation = violation }
  }

  private static let depth = 6

  /// How to reproduce the job manually.
  package var replay: String {
    switch self {
    case .seed(let simulation): simulation.replay
    case .orders: "faultlab explore --interleavings --opening unfinished --depth \(Self.depth)"
    case .deaths: "the test of DoubleCrashSearch"
    }
  }

  package func run() -> Result {
    switch self {
    case .seed(let simulation):
      let report = simulation.run()
      var result = Result(violation: report.violation)
      (result.hash, result.statistics) = (report.hash, report.tally)
      return result
    case .orders:
      var bounds = SearchBounds()
      bounds.depth = Self.depth
      var exploration = ModelChecker(.unfinished, bounds)
      return Result(violation: exploration.run().broken.map { SimulationViolation($0.description) })
    case .deaths: return Result(violation: DoubleCrashSearch.search())
    }
  }
}
