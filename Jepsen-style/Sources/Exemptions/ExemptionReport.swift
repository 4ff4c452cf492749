/// Compares the counts of exemptions with their ceilings.
package struct ExemptionReport: Hashable, Sendable {
  /// One line for each exemption that had an opportunity or was applied.
  package private(set) var lines: [String] = []
  /// One message for each exemption above its ceiling.
  package private(set) var failures: [String] = []

  /// - Parameter opportunities: How many of the ceiling's unit occurred.
  package init<Key: Exemption>(_ counts: Counts<Key>, opportunities: (Key) -> Int) {
    self.init(counts, opportunities: opportunities, ceiling: { $0.ceiling })
  }

  /// For exemptions whose ceilings depend on the workload.
  package init<Key: Exemption>(
    _ counts: Counts<Key>, opportunities: (Key) -> Int, ceiling: (Key) -> Ceiling
  ) {
    for key in Key.allCases {
      let total = opportunities(key)
      guard total > 0 || counts[key] > 0 else { continue }
      let limit = ceiling(key).limit(in: total)
      let line =
        "\(key.rawValue): \(counts[key]) in \(total) \(ceiling(key).unit), ceiling \(limit)"
      lines.append(line)
      if counts[key] > limit {
        failures.append("exemption above its ceiling: \(line). \(key.reason)")
      }
    }
  }

  package var passed: Bool { failures.isEmpty }
}
