import Glibc
import Testing

extension Trait where Self == ConditionTrait {
  /// Opt-in, because unoptimised binaries or other tests beside them would cause timeouts.
  static var realClusters: Self {
    .enabled(
      if: getenv("QUOIN_BIN") != nil,
      "needs real clusters: run `scripts/test processes`, or set QUOIN_BIN to optimised binaries")
  }
}
