public import Histories

/// Checks counters with `add n` and `read` operations. Each read must lie between the sum
/// definitely added before it began and the sum possibly added before it ended. Without decrements,
/// reads must also be monotonic.
///
/// A lost or duplicated increment is detected by the next read with no concurrent additions. A
/// wrong value within the bounds is not detected.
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
