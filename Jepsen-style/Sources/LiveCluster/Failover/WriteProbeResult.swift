/// The scheduled time, completion time and outcome of one probe write.
package struct WriteProbeResult: Equatable, Sendable {
  package enum Outcome: String, Sendable {
    /// The response had a 2xx status.
    case written
    /// The response had a status other than 2xx.
    case refused
    /// The connection was refused, reset, or closed without a response.
    case broken
    /// The request timed out.
    case silent
  }

  package var number: UInt64
  /// When the write was scheduled to start, in nanoseconds of CLOCK_BOOTTIME.
  package var begin: UInt64
  package var end: UInt64
  package var outcome: Outcome

  package init(number: UInt64, begin: UInt64, end: UInt64, outcome: Outcome) {
    self.number = number
    self.begin = begin
    self.end = end
    self.outcome = outcome
  }

  /// The probe formatted as a line of the prober's output.
  package var line: String { "\(number) \(begin) \(end) \(outcome.rawValue)\n" }

  /// Parses a line of `faultlab probe` output. Returns nil if the line is incomplete.
  package init?(line: some StringProtocol) {
    let fields = line.split(separator: " ")
    guard fields.count == 4, let number = UInt64(fields[0]), let begin = UInt64(fields[1]),
      let end = UInt64(fields[2]), let outcome = Outcome(rawValue: String(fields[3]))
    else { return nil }
    self.init(number: number, begin: begin, end: end, outcome: outcome)
  }
}
