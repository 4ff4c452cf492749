/// The result of testing one mutant in a separate process.
public struct MutationTestResult: Sendable {
  /// Whether and how the mutant was killed.
  public enum Outcome: Hashable, Sendable {
    /// A check failed with this message.
    case detected(String)
    /// The run timed out.
    case hung
    /// No check failed.
    case survived

    public var isKill: Bool { self != .survived }
  }

  public let name: String
  public let outcome: Outcome
  /// The number of seeds run, including the one that failed.
  public let seeds: Int
  /// The command that reproduces the last run.
  public let replay: String

  package init(name: String, outcome: Outcome, seeds: Int, replay: String) {
    self.name = name
    self.outcome = outcome
    self.seeds = seeds
    self.replay = replay
  }
}
