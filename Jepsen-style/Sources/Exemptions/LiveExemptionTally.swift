/// How often each exemption of a live trial applied, and how often it could have.
package struct LiveExemptionTally: Hashable, Sendable {
  package private(set) var applied = Counts<LiveExemption>()
  package private(set) var opportunities = Counts<LiveExemption>()

  package init() {}

  /// Records one opportunity.
  package mutating func record(_ exemption: LiveExemption, if applies: Bool) {
    record(exemption, applies ? 1 : 0, in: 1)
  }

  package mutating func record(_ exemption: LiveExemption, _ count: Int, in total: Int) {
    applied[exemption] += count
    opportunities[exemption] += total
  }

  package static func += (a: inout LiveExemptionTally, b: LiveExemptionTally) {
    a.applied += b.applied
    a.opportunities += b.opportunities
  }

  package var passed: Bool { report.passed }

  /// The counts with their ceilings, followed by a message for each that is above.
  package var lines: [String] { report.lines.map { "exemption " + $0 } + report.failures }

  private var report: ExemptionReport { ExemptionReport(applied) { opportunities[$0] } }
}
