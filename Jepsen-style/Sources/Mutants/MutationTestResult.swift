/// The result of testing one mutant in a separate process.
package struct MutationTestResult: Sendable {
  /// Whether and how the mutant was killed.
  package enum Outcome: Hashable, Sendable {
    /// A check failed with this message.
    case detected(String)
    /// The run timed out.
    case hung
    /// No check failed.
    case survived

    package var isKill: Bool { self != .survived }
  }

  package let name: String
  package let outcome: Outcome
  /// The number of seeds run, including the one that failed.
  package let seeds: Int
  /// The command that reproduces the last run.
  package let replay: String

  package init(name: String, outcome: Outcome, seeds: Int, replay: String) {
    self.name = name
    self.outcome = outcome
    self.seeds = seeds
    self.replay = replay
  }
}
