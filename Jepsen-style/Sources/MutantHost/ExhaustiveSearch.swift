import SimulatedWorld
import SmallWorlds

/// An exhaustive search that runs before the seeds, for event sequences that random simulation
/// rarely hits.
enum ExhaustiveSearch: String {
  /// Every interleaving of three nodes, with a disk write that outlasts an election.
  case orders
  /// A process crash at every step of the write-ahead log, followed by a power loss.
  case deaths

  /// How to reproduce the search manually.
  var replay: String {
    switch self {
    case .orders: "explore --interleavings --opening unfinished --depth \(Self.depth)"
    case .deaths: "the test of DoubleCrashSearch"
    }
  }

  /// - Returns: The violated invariant, if any.
  func run() -> String? {
    switch self {
    case .orders:
      var bounds = SearchBounds()
      bounds.depth = Self.depth
      var exploration = ModelChecker(.unfinished, bounds)
      return exploration.run().broken?.description
    case .deaths: return DoubleCrashSearch.search()?.promise
    }
  }

  private static let depth = 6
}
