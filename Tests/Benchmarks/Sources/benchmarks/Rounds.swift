/// Repeats a measurement and reports the median, to discard outliers.
enum Rounds {
  static let count = 7

  /// Returns the median CPU time per operation in nanoseconds, where `body` performs `operations`
  /// operations.
  static func cost(_ operations: Int, _ body: () throws -> Void) rethrows -> Double {
    try median {
      let start = Clock.processor()
      try body()
      return (Clock.processor() - start) * 1e9 / Double(operations)
    }
  }

  /// Returns the median result of `count` rounds, after one warm-up round.
  static func median(_ round: () throws -> Double) rethrows -> Double {
    _ = try round()
    var figures: [Double] = []
    for _ in 0..<count { figures.append(try round()) }
    return figures.sorted()[count / 2]
  }
}
