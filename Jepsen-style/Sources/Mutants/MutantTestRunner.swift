import Foundation

/// Runs the unit test that is expected to detect a mutant, using a test bundle with the mutants
/// compiled in.
package struct MutantTestRunner {
  /// The processor time after which a test counts as hung. A hang kills the mutant, so a limit on
  /// elapsed time would let a busy machine hide survivors.
  var processorSecondsLimit = 120

  private let bundle: String

  /// Swift Testing's exit status if no test matches.
  private static let noTests: Int32 = 69
  /// The exit status of timeout(1) when the time limit is reached.
  private static let timedOut: Int32 = 124
  /// The exit statuses of env(1), timeout(1) and prlimit(1) when they cannot start their command.
  private static let notStarted: ClosedRange<Int32> = 125...127

  package init(bundle: String) { self.bundle = bundle }

  /// Runs the mutant's test with the mutant enabled.
  /// - Parameter number: The value of the `MUTANT` environment variable that enables the mutant.
  package func run(_ mutant: Mutant, number: Int) throws(MutantError) -> MutationTestResult {
    let test = mutant.test ?? ""
    // Enable slow tests: a skipped test counts as passed, so the mutant would appear to survive.
    let status = try MutatedPackage.run(
      [
        "QUOIN_SLOW_TESTS=1", "\(MutatedPackage.variable)=\(number)",
        "timeout", "--kill-after=10", "\(MutatedPackage.deadlockSeconds)",
        "prlimit", "--cpu=\(processorSecondsLimit)",
        bundle, "--testing-library", "swift-testing", "--filter", Self.filter(test),
      ], log: bundle + ".log")
    guard status != Self.noTests else { throw .noTest(mutant: mutant.name, test: test) }
    guard !Self.notStarted.contains(status) else { throw .unreadable(path: bundle) }
    let outcome: MutationTestResult.Outcome =
      switch status {
      case 0: .survived
      case SIGKILL, Self.timedOut: .hung
      default: .detected("the test fails")
      }
    return MutationTestResult(name: mutant.name, outcome: outcome, seeds: 1, replay: test)
  }

  /// Returns a test filter that matches exactly `Target.Suite/function`, and not other functions
  /// with that prefix.
  static func filter(_ test: String) -> String { "^\(test)\\(" }
}
