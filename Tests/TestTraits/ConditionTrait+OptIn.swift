import Glibc
package import Testing

extension Trait where Self == ConditionTrait {
  /// Makes tests of real clusters opt-in, because unoptimized binaries or concurrent tests would
  /// cause timeouts.
  package static var realClusters: Self { ConditionTrait.needsClusters }

  /// Opt-in in a debug build, where the test would take minutes.
  package static var optimized: Self { ConditionTrait.needsOptimization }

  /// For tests of `kvctl setup`, which installs a service wherever systemd runs.
  package static var withoutSystemd: Self { ConditionTrait.needsNoSystemd }
}

extension ConditionTrait {
  fileprivate static let needsClusters = enabled(
    if: getenv("QUOIN_BIN") != nil,
    "needs real clusters: run `scripts/test processes`, or set QUOIN_BIN to optimised binaries")

  fileprivate static let needsNoSystemd = enabled(
    if: access("/run/systemd/system", F_OK) != 0,
    "systemd runs here, so kvctl setup would install a service on this machine")

  #if DEBUG
    fileprivate static let needsOptimization = enabled(
      if: getenv("QUOIN_SLOW_TESTS") != nil,
      "needs optimised code: run `scripts/test unit`, or set QUOIN_SLOW_TESTS=1")
  #else
    fileprivate static let needsOptimization = enabled(if: true)
  #endif
}
