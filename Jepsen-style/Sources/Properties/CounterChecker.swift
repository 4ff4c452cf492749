public import Histories

/// Checks counters with `add n` and `read` operations. The lower bound for a read is the sum of the
/// additions that definitely took effect before the read began. The upper bound is the sum of those
/// that may have taken effect before it ended. If there are no decrements, reads must also be
/// monotonic.
///
/// A lost or duplicated increment is detected by the next read that overlaps no addition. A wrong
/// value within the bounds is not detected.
public enum CounterChecker {
  public static let functions = ["add", "read"]

  public static func check(_ history: History) throws(PropertyError) -> PropertyResult {
    for part in history.operationsByKey() {
      let counter = try CounterHistory(key: part.key, part.operations)
      do throws(CounterOverflowError) {
        if let violation = try counter.violation() { return .violated(violation) }
      } catch {
        return .undecided(reason: "the sum of the additions exceeds 64 bits")
      }
    }
    return .holds
  }
}
