/// Compares a measured cost with its baseline.
struct BaselineComparison {
  let cost: PerRequestCost
  let baseline: PerRequestCost

  /// The allowed deviation in either direction, in tenths of a percent. Improvements must be
  /// recorded too, or they would hide a later regression.
  static let tolerance = 50

  /// The difference in tenths of a percent, rounded away from zero so that borderline cases fail.
  var permille: Int {
    let (difference, base) = (cost.instructions - baseline.instructions, baseline.instructions)
    let size = (abs(difference) * 1000 + base - 1) / base
    return difference < 0 ? -size : size
  }

  var isWithinTolerance: Bool { abs(permille) <= Self.tolerance }

  /// A human-readable, one-line summary.
  var summary: String {
    let sign = permille < 0 ? "-" : "+"
    let percent = "\(sign)\(abs(permille) / 10).\(abs(permille) % 10) %"
    let advice =
      isWithinTolerance
      ? "" : permille > 0 ? ": costs more than it did" : ": costs less; renew the baseline"
    return "\(cost.load.padded(to: 8, left: false)) \(cost.instructions) instructions, "
      + "baseline \(baseline.instructions), \(percent)\(advice)"
  }
}
