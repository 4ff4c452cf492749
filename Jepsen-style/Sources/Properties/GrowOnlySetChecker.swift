public import Histories

/// Checks linearizability of grow-only sets. `add v` adds an element, each at most once, and `read`
/// returns all elements.
///
/// Each read must contain all elements of earlier reads, and each add must precede the first read
/// that contains its element. These rules determine the order of operations, apart from ties, so
/// the checker only has to compare that order with real time. No search is needed, and the result
/// is never undecided.
public enum GrowOnlySetChecker {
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
