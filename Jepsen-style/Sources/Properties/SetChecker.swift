public import Histories

/// Checks linearizability of grow-only sets, with `add v` (each element once) and `read` (all
/// elements).
///
/// Reads are ordered by inclusion, and each add precedes the first read that contains its element.
/// That fixes the order up to ties, so only real-time order has to be checked. No search is needed,
/// and the result is never undecided.
public enum SetChecker {
  public static let functions = ["add", "read"]

  public static func check(_ history: History) throws(PropertyError) -> PropertyResult {
    for part in history.operationsByKey() {
      var set = SetHistory(key: part.key)
      for operation in part.operations { try set.record(operation) }
      if let violation = set.violation() { return .violated(violation) }
    }
    return .holds
  }
}
