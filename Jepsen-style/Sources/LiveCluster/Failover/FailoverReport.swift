internal import Exemptions

/// The results of all failover rounds.
package struct FailoverReport: Sendable {
  package var rounds: [FailoverMeasurement] = []
  /// The times at which the observer detected two VIP holders.
  package var overlaps: [UInt64] = []
  /// Descriptions of failures unrelated to downtime: network configuration that was not cleaned up,
  /// a host that lost its own IP address, nodes that did not converge, or a VIP observer that
  /// captured no packets.
  package var problems: [String] = []

  package init() {}

  /// Whether a round ran, no safety guarantee was violated, every injected fault took effect,
  /// transfers rarely failed and no client was left hanging. Downtime limits are checked
  /// separately, by `slowKinds`.
  package var isSafe: Bool {
    !rounds.isEmpty && overlaps.isEmpty && problems.isEmpty && exemptions.passed
      && rounds.allSatisfy { $0.evidence != nil && $0.disconnects?.stillConnected ?? 0 == 0 }
  }

  private var exemptions: LiveExemptionTally {
    var tally = LiveExemptionTally()
    for round in rounds where round.kind == .transfer {
      tally.record(.repeatedTransfer, if: !round.transferErrors.isEmpty)
    }
    return tally
  }

  /// Returns the fault kinds whose downtime exceeded the limits.
  package func slowKinds(_ profile: String) -> [FailoverFaultKind] {
    FailoverFaultKind.allCases.filter { kind in
      let gaps = SampleDistribution(rounds.filter { $0.kind == kind }.map(\.downtime))
      guard let bound = kind.bound(profile) else { return false }
      return gaps.quantile(0.5) > bound.median * 1_000_000
        || gaps.quantile(0.99) > bound.high * 1_000_000
    }
  }

  /// Formats a table with a row for each fault kind that ran.
  package func table(_ profile: String) -> [String] {
    var lines = ["kind        rounds  void  median ms  p99 ms  max ms  promised    two holders"]
    for kind in FailoverFaultKind.allCases {
      let kindRounds = rounds.filter { $0.kind == kind }
      guard !kindRounds.isEmpty else { continue }
      let valid = kindRounds.filter { $0.evidence != nil }
      let gaps = SampleDistribution(valid.map(\.downtime))
      let bound = kind.bound(profile).map { "\($0.median)/\($0.high)" } ?? "-"
      let overlapCount = overlaps.count { time in
        kindRounds.contains { $0.begin <= time && time <= $0.end }
      }
      lines.append(
        Self.left(kind.rawValue, 10) + Self.right("\(valid.count)", 8)
          + Self.right("\(kindRounds.count - valid.count)", 6)
          + Self.right(FailoverMeasurement.milliseconds(gaps.quantile(0.5)), 11)
          + Self.right(FailoverMeasurement.milliseconds(gaps.quantile(0.99)), 8)
          + Self.right(FailoverMeasurement.milliseconds(gaps.max), 8) + "  "
          + Self.left(bound, 10) + Self.right("\(overlapCount)", 13))
    }
    for kind in FailoverFaultKind.allCases {
      var disconnects = ClientDisconnectDelays()
      for round in rounds where round.kind == kind {
        disconnects += round.disconnects ?? ClientDisconnectDelays()
      }
      if !disconnects.line.isEmpty {
        lines.append("\(kind.rawValue): \(disconnects.line) (median / p99 / max)")
      }
    }
    lines += exemptions.lines
    lines.append("two holders, all in all: \(overlaps.count)")
    lines += problems.isEmpty ? ["nothing left behind, nothing lost"] : problems
    return lines
  }

  private static func left(_ text: String, _ width: Int) -> String {
    text + String(repeating: " ", count: max(0, width - text.utf8.count))
  }

  private static func right(_ text: String, _ width: Int) -> String {
    String(repeating: " ", count: max(0, width - text.utf8.count)) + text
  }
}
