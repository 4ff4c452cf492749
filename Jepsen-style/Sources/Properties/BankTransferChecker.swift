public import Histories

/// Checks Jepsen's bank workload: every `read` returns all account balances, which must sum to the
/// same total. `transfer` operations are not inspected.
public enum BankTransferChecker {
  public static let functions = ["read", "transfer"]

  /// Checks that the balances in every read sum to `total`. If `total` is nil, the sum of the first
  /// read is used.
  public static func check(
    _ history: History, total: Int64? = nil
  ) throws(PropertyError) -> PropertyResult {
    var total = total
    for operation in history.operations {
      guard functions.contains(operation.function) else {
        throw .unsuitable(operation, reason: "a bank knows read and transfer")
      }
      guard operation.function == "read", operation.outcome == .ok else { continue }
      guard let accounts = operation.result.map else {
        throw .unsuitable(operation, reason: "a read of a bank returns a map of balances")
      }
      var sum: Int64 = 0
      for account in accounts {
        guard let balance = account.value.integer else {
          throw .unsuitable(operation, reason: "a balance is a whole number")
        }
        let (result, overflowed) = sum.addingReportingOverflow(balance)
        if overflowed { return .undecided(reason: "the sum of the balances exceeds 64 bits") }
        sum = result
      }
      let expected = total ?? sum
      total = expected
      guard sum == expected else {
        return .violated(
          PropertyViolation(
            key: nil, reason: "the balances sum to \(sum) instead of \(expected)",
            operations: [operation]))
      }
    }
    return .holds
  }
}
