/// How often an exemption may apply: `count` times per `opportunities`, rounded up, plus `slack`.
package struct Ceiling: Hashable, Sendable {
  package let count: Int
  package let opportunities: Int
  /// What an opportunity is, in the plural: "runs", "transfers".
  package let unit: String
  /// Keeps a small batch from failing by chance. If independent events occur at half the ceiling's
  /// rate, a slack of 8 is exceeded by fewer than one batch in 100,000, whatever its size.
  package let slack: Int

  package init(_ count: Int, per opportunities: Int, _ unit: String, slack: Int = 0) {
    precondition(count >= 0 && opportunities > 0 && slack >= 0)
    self.count = count
    self.opportunities = opportunities
    self.unit = unit
    self.slack = slack
  }

  /// The highest count that passes after `total` opportunities.
  package func limit(in total: Int) -> Int {
    (total * count + opportunities - 1) / opportunities + slack
  }
}
