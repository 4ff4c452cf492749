/// The work that a check may do before it returns `undecided`. All objects of a history share one
/// budget.
public struct LinearizabilityBudget: Hashable, Sendable {
  /// The maximum number of search steps. A step applies one call to the model or compares two
  /// search states.
  public var steps: Int
  /// The maximum number of search states (candidate orders) kept in memory, at about 100 bytes
  /// each.
  public var configurations: Int

  public init(steps: Int, configurations: Int) {
    precondition(steps > 0 && configurations > 0, "a budget of nothing decides nothing")
    self.steps = steps
    self.configurations = configurations
  }

  /// A budget of about one minute and a few hundred megabytes.
  public static let standard = LinearizabilityBudget(
    steps: 2_000_000_000, configurations: 1_000_000)
}
