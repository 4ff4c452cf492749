/// The measurements for one fault on the VIP holder.
package struct FailoverMeasurement: Equatable, Sendable {
  package var kind: FailoverFaultKind
  package var number: Int
  package var from: Int
  package var to: Int
  /// `begin` is the time at which the fault was injected, and `end` is the time at which the nodes
  /// had converged again. Both are in nanoseconds of CLOCK_BOOTTIME.
  package var begin: UInt64
  package var end: UInt64
  /// The longest time between two successful writes, in nanoseconds.
  package var downtime: UInt64
  /// Evidence that the fault took effect. If nil, the round is invalid.
  package var evidence: String?
  /// How long open connections took to detect the failover. Nil if there were no long-lived clients
  /// or the VIP did not move.
  package var disconnects: ClientDisconnectDelays?
  /// The error of each failed request for a leadership transfer. `downtime` covers all attempts.
  package var transferErrors: [String] = []

  /// A human-readable summary.
  package var line: String {
    let length = Double((end - begin) / 1_000_000) / 1000
    return "\(kind.rawValue) \(number): h\(from) -> h\(to), gap \(Self.milliseconds(downtime)) ms, "
      + "\(evidence ?? "NOT INJECTED"), \(length) s"
      + (disconnects.map { ", " + $0.line } ?? "") + transferErrors.map { "; " + $0 }.joined()
  }

  /// Formats the duration as milliseconds with one decimal place.
  static func milliseconds(_ nanoseconds: UInt64) -> String {
    let tenths = (nanoseconds + 50_000) / 100_000
    return "\(tenths / 10).\(tenths % 10)"
  }
}
