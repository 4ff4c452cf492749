import SimulatedWorld
import SmallWorlds

/// An exhaustive search that runs before the randomized simulations, to cover event sequences that
/// they rarely produce.
enum ExhaustiveSearch: String {
  /// Model-checks all event orders of three nodes, starting with a disk write still pending after
  /// an election.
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
