import Glibc
package import Testing

extension Trait where Self == ConditionTrait {
  /// Makes tests of real clusters opt-in, because unoptimized binaries or concurrent tests would
  /// cause timeouts.
  package static var realClusters: Self { ConditionTrait.needsClusters }

  /// Opt-in in a debug build, where the test would take minutes.
  package static var optimized: Self { ConditionTrait.needsOptimization }
}

extension ConditionTrait {
  fileprivate static let needsClusters = enabled(
    if: getenv("QUOIN_BIN") != nil,
    "needs real clusters: run `scripts/test processes`, or set QUOIN_BIN to optimised binaries")

  #if DEBUG
    fileprivate static let needsOptimization = enabled(
      if: getenv("QUOIN_SLOW_TESTS") != nil,
      "needs optimised code: run `scripts/test unit`, or set QUOIN_SLOW_TESTS=1")
  #else
    fileprivate static let needsOptimization = enabled(if: true)
  #endif
}
