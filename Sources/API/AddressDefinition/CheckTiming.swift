/// The schedule of a service check or a backend check, with its defaults filled in.
struct CheckTiming {
  let interval: Duration
  let timeout: Duration
  let rise: UInt64
  let fall: UInt64

  init(
    interval: Duration? = nil, timeout: Duration? = nil, rise: UInt64? = nil, fall: UInt64? = nil
  ) {
    (self.interval, self.timeout) = (interval ?? .seconds(1), timeout ?? .seconds(1))
    (self.rise, self.fall) = (rise ?? 2, fall ?? 3)
  }

  func validate(fieldPrefix prefix: String) throws(DefinitionError) {
    try require(
      interval >= Limits.minCheckInterval, prefix + "interval",
      "must be at least \(Limits.minCheckInterval.fieldText)")
    try require(
      timeout >= Limits.minCheckTimeout, prefix + "timeout",
      "must be at least \(Limits.minCheckTimeout.fieldText)")
    for (field, count) in [("rise", rise), ("fall", fall)] {
      try require(
        Limits.checkCounts.contains(count), prefix + field,
        "must be 1 to \(Limits.checkCounts.upperBound)")
    }
  }
}
