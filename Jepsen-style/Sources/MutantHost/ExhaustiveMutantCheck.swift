import SimulatedWorld
import SmallWorlds

/// An exhaustive search that runs before the randomized simulations, to cover event sequences that
/// they rarely produce.
enum ExhaustiveMutantCheck: String {
  /// Model-checks every order of events in a three-node cluster. The search starts after an
  /// election, while a disk write is still pending.
  case orders
  /// Crashes the process at each step of writing the write-ahead log in turn, and follows each
  /// crash with a power loss.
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
