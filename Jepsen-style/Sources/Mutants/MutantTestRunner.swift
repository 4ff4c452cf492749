import Foundation

/// Runs the test that a mutant names, in a test bundle that has all such mutants in it.
public struct MutantTestRunner {
  private let bundle: String

  /// Swift Testing's exit status if no test matches.
  private static let noTests: Int32 = 69
  /// The exit status of timeout(1) when the time limit is reached.
  private static let timedOut: Int32 = 124

  public init(bundle: String) { self.bundle = bundle }

  /// - Parameter number: The mutant's activation number.
  public func run(_ mutant: Mutant, number: Int) throws(MutantError) -> MutationTestResult {
    let test = mutant.test ?? ""
    // A test that is skipped as too slow would pass.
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

  /// A filter that matches exactly `Target.Suite/function`, and no longer function name.
  static func filter(_ test: String) -> String { "^\(test)\\(" }
}
