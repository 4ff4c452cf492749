import Foundation

/// Runs the unit test that is expected to detect a mutant, using a test bundle with the mutants
/// compiled in.
public struct MutantTestRunner {
  private let bundle: String

  /// Swift Testing's exit status if no test matches.
  private static let noTests: Int32 = 69
  /// The exit status of timeout(1) when the time limit is reached.
  private static let timedOut: Int32 = 124

  public init(bundle: String) { self.bundle = bundle }

  /// Runs the mutant's test with the mutant enabled.
  /// - Parameter number: The value of the `MUTANT` environment variable that enables the mutant.
  public func run(_ mutant: Mutant, number: Int) throws(MutantError) -> MutationTestResult {
    let test = mutant.test ?? ""
    // Enable slow tests: a skipped test counts as passed, so the mutant would appear to survive.
    let status = try MutatedPackage.run(
      [
        "QUOIN_SLOW_TESTS=1", "\(MutatedPackage.variable)=\(number)", "timeout", "120", bundle,
        "--testing-library",
        "swift-testing", "--filter", Self.filter(test),
      ], log: bundle + ".log")
    guard status != Self.noTests else { throw .noTest(mutant: mutant.name, test: test) }
    let outcome: MutationTestResult.Outcome =
      status == 0 ? .survived : status == Self.timedOut ? .hung : .detected("the test fails")
    return MutationTestResult(name: mutant.name, outcome: outcome, seeds: 1, replay: test)
  }

  /// Returns a test filter that matches exactly `Target.Suite/function`, and not other functions
  /// with that prefix.
  static func filter(_ test: String) -> String { "^\(test)\\(" }
}
