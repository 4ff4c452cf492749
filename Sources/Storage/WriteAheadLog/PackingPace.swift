/// Decides when to try compressing. A try takes longer than the disk needs for the bytes, so a file
/// of values that do not shrink must not try every piece.
///
/// After a piece that saved too little, the next one is not tried, then the next two, four, and so
/// on up to `Limits.mostUntried`, until one saves enough. From the second failure on, the distance
/// between tries is odd: when pieces of two kinds alternate, both kinds are tried.
struct PackingPace {
  private var pause = 1
  private var untried = 0

  /// The most bytes that a compressed piece of `length` bytes may have to count as worth it.
  static func room(for length: Int) -> Int { length - length / Limits.leastSaving }

  /// Whether to try this piece; call it once for each. After a try, report the result.
  mutating func isDue() -> Bool {
    guard untried > 0 else { return true }
    untried -= 1
    return false
  }

  mutating func wasTried(shrank: Bool) {
    if shrank {
      pause = 1
    } else {
      untried = pause
      pause = min(pause * 2, Limits.mostUntried)
    }
  }
}
