import Exemptions
import Faults
import Testing

@testable import SimulatedWorld

@Suite("Ceilings, floors and fault coverage of a batch")
struct BatchSummaryTests {
  /// A batch whose runs reach everything and need no exemption, except as `edit` says.
  private func batch(
    _ runs: Int, _ profile: FaultProfile = .swarm, nodes: Int = 3, isRegression: Bool = false,
    after earlier: BatchSummary = BatchSummary(),
    _ edit: (_ run: Int, inout SimulationStatistics) -> Void = { _, _ in }
  ) -> BatchSummary {
    var complete = SimulationStatistics()
    for situation in Situation.allCases { complete.situations.add(situation) }
    for fault in FaultClass.allCases { complete.faults.add(fault) }
    var summary = earlier
    for run in 0..<runs {
      var statistics = complete
      edit(run, &statistics)
      summary.add(
        statistics, of: Simulation(seed: 1, nodes: nodes, profile: profile), failed: false,
        isRegression: isRegression)
    }
    return summary
  }

  @Test("a batch fails once more runs need an exemption than its ceiling allows")
  func ceiling() {
    let limit = SimulatorExemption.overlapWithoutGuard.ceiling(for: .swarm).limit(in: 100)
    func summary(exempting count: Int) -> BatchSummary {
      batch(100) { if $0 < count { $1.exemptions[.overlapWithoutGuard] = 50 } }
    }
    #expect(summary(exempting: limit).passed)
    let excessive = summary(exempting: limit + 1)
    #expect(!excessive.passed && excessive.problems.count == 1)
    let message = "above its ceiling: overlapWithoutGuard: \(limit + 1) in 100 runs"
    #expect(excessive.text(processorSeconds: 1).contains(message))
  }

  @Test(
    "500 runs fail if no pin meets an outage, or no connection a failover",
    arguments: [Situation.pinMetOutage, .connectionKept])
  func floor(situation: Situation) {
    let summary = batch(500) { $1.situations[situation] = 0 }
    #expect(!summary.passed && summary.problems.count == 1)
    #expect(summary.problems.allSatisfy { $0.contains("below its floor: \(situation.rawValue)") })
  }

  @Test("a small batch, or one of small clusters, need not reach anything")
  func noFloor() {
    #expect(batch(4) { $1 = SimulationStatistics() }.passed)
    #expect(batch(500, nodes: 2) { $1 = SimulationStatistics() }.passed)
  }

  @Test("a large batch of swarm fails if a class of fault is never injected")
  func faultCoverage() {
    let runs = BatchSummary.runsForFaultCoverage
    #expect(batch(runs - 1) { $1.faults[.coup] = 0 }.passed)
    #expect(batch(runs) { $1.faults[.coup] = 0 }.problems == ["swarm: fault never injected: coup"])
  }

  @Test("neither another profile nor regression seeds make up for a missed floor")
  func separateGroups() {
    let missed = batch(500) { $1.situations[.pinMetOutage] = 0 }
    #expect(batch(50, .hosts, after: missed).problems == missed.problems)
    #expect(batch(50, isRegression: true, after: missed).problems == missed.problems)
  }

  @Test("regression seeds count towards no ceiling, but their failures count")
  func regressionSeeds() {
    var summary = batch(50, isRegression: true) { $1.exemptions.add(.quorumLostMembership) }
    #expect(summary.passed)
    summary.add(SimulationStatistics(), of: Simulation(seed: 1), failed: true, isRegression: true)
    #expect(!summary.passed)
  }

  @Test("the public counters are those of the situations, and add up")
  func counters() {
    var total = SimulationStatistics()
    total.situations[.snapshotInstalled] = 2
    total.exemptions[.electionBlockedByDiskFaults] = 1
    let other = total
    total += other
    #expect(
      total.situations[.snapshotInstalled] == 4
        && total.exemptions[.electionBlockedByDiskFaults] == 2)
    #expect(total.reached == ["snapshotInstalled", "electionBlockedByDiskFaults"])
  }
}
