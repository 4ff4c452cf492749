/// The phrases that one program writes into a message and another looks for, because the message
/// has no code. 0.4.0 sends most of them too, so their wording must not change.
package enum StatusPhrase {
  package static let rejected = "is rejected by"
  package static let superseded = "is superseded by recovery"
  package static let corruptLog = "has a corrupt log"
  package static let copy = "is a restored copy, and has disabled:"
  /// Follows "is held by node N" in an address's problem.
  package static let withoutQuorum = "without a quorum"
  /// The message of a restored copy that has nothing to disable. It is not reported as a problem.
  package static let copyWithNothingDisabled = "\(copy) nothing so far"

  /// Removes the prefix or user that 0.4.0 names in `quota_reached` and `budget_exhausted`, because
  /// every user can read the status.
  static func withoutNames(_ message: String) -> String {
    if message.utf8.starts(with: "reports that '".utf8) {
      return "reports that a quota is at least 90 % used"
    }
    let isBudget = ["rejects requests at its limit on ", "is at its memory.limit;"]
    return isBudget.contains(where: message.hasPrefix)
      ? String(message.prefix { $0 != ";" }) : message
  }

  /// The rest of an address's problem, if it begins by restating the address's state.
  package static func detail(ofAddressProblem problem: String) -> Substring? {
    ["is down ", "is in an unknown state "].first(where: problem.hasPrefix)
      .map { problem.dropFirst($0.count) }
  }
}
