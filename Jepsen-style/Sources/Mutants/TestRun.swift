import Foundation

/// Runs the test that a mutant names, in a test bundle that has all such mutants in it.
public struct TestRun {
  private let bundle: String

  /// Swift Testing's exit status if no test matches.
  private static let noTests: Int32 = 69
  /// That of timeout(1).
  private static let timedOut: Int32 = 124

  public init(bundle: String) { self.bundle = bundle }

  /// - Parameter number: enables the mutant.
  public func hunt(_ mutant: Mutant, number: Int) throws(MutantError) -> Hunt {
    let test = mutant.test ?? ""
    // A test that is skipped as too slow would pass.
    let status = try MutatedPackage.run(
      [
        "QUOIN_SLOW_TESTS=1", "\(MutatedPackage.variable)=\(number)", "timeout", "120", bundle,
        "--testing-library",
        "swift-testing", "--filter", Self.filter(test),
      ], log: bundle + ".log")
    guard status != Self.noTests else { throw .noTest(mutant: mutant.name, test: test) }
    let ending: Hunt.Ending =
      status == 0 ? .survived : status == Self.timedOut ? .hung : .broken("the test fails")
    return Hunt(name: mutant.name, ending: ending, seeds: 1, replay: test)
  }

  /// Selects `Target.Suite/function`, and no function whose name only begins with that.
  static func filter(_ test: String) -> String { "^\(test)\\(" }
}
