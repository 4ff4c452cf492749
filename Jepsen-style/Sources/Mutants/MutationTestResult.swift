/// The result of testing one mutant in a separate process.
public struct MutationTestResult: Sendable {
  /// Whether and how the mutant was killed.
  public enum Outcome: Hashable, Sendable {
    /// A check failed with this message.
    case detected(String)
    /// A precondition in production code stopped the process.
    case trapped(signal: Int32)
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
}
