import SmallWorlds
import TestTraits
import Testing

@Suite("The model checker detects injected bugs")
struct InjectedBugTests {
  /// An injected bug, the invariant it violates and the length of the shortest known trace.
  struct ExpectedViolation: Sendable, CustomTestStringConvertible {
    let bug: InjectedBug
    let initialState: InitialClusterState
    let rule: String
    let actions: Int
    var testDescription: String { bug.rawValue }
  }

  static let cases = [
    ExpectedViolation(
      bug: .voteBeforeBallot, initialState: .born, rule: "election safety", actions: 13),
    ExpectedViolation(
      bug: .acknowledgeBeforeSync, initialState: .born, rule: "durable ≥ acknowledged", actions: 9),
    ExpectedViolation(
      bug: .lostBallot, initialState: .contested, rule: "leader completeness", actions: 5),
    ExpectedViolation(
      bug: .emptyDisk, initialState: .contested, rule: "durable ≥ acknowledged", actions: 4),
    ExpectedViolation(
      bug: .blindVote, initialState: .contested, rule: "leader completeness", actions: 11),
  ]

  @Test("each injected bug violates the expected invariant", .optimized, arguments: cases)
  func found(expected: ExpectedViolation) {
    var bounds = SearchBounds()
    bounds.depth = expected.actions
    bounds.copies = 0
    // Disable the actions that this bug does not need, to keep the search fast.
    switch expected.bug {
    case .voteBeforeBallot, .acknowledgeBeforeSync, .lostBallot, .emptyDisk:
      (bounds.lingers, bounds.proposals) = (0, 0)
    case .blindVote: (bounds.proposals, bounds.restarts) = (0, 0)
    }
    var checker = ModelChecker(expected.initialState, bounds, plant: expected.bug)
    let report = checker.run()
    #expect(report.broken?.description.hasPrefix(expected.rule) == true, "\(report)")
    #expect(report.trace.count == expected.actions)
  }

  @Test("every injected bug has a test case")
  func complete() {
    #expect(Set(Self.cases.map(\.bug)) == Set(InjectedBug.allCases))
  }
}
