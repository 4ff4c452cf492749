import Exemptions
import Faults
import Histories
import Properties
import TestTraits
import Testing

@testable import SimulatedWorld

@Suite("Whole-cluster simulation")
struct SimulationTests {
  @Test("the same seed gives the same run", arguments: [2, 18_446_744_073_709_551_615] as [UInt64])
  func deterministic(seed: UInt64) {
    let (first, second) = (Simulation(seed: seed).run(), Simulation(seed: seed).run())
    #expect(first.hash == second.hash)
    #expect(first.tally == second.tally)
    #expect(first.registers == second.registers)
    #expect(first.hash != Simulation(seed: seed ^ 1).run().hash)
  }

  @Test("tracing does not change a run")
  func traced() {
    var lines = 0
    let traced = Simulation(seed: 9).run { _ in lines += 1 }
    #expect(traced.hash == Simulation(seed: 9).run().hash)
    #expect(lines > 100)
  }

  @Test("without faults every call is answered, by a leader that is elected once")
  func calm() {
    let report = Simulation(seed: 3, nodes: 3, profile: .calm).run()
    #expect(report.violation == nil)
    // The only expected faults: nodes outside the final surviving quorum lose power, and their
    // clients retry elsewhere.
    let expected: [FaultClass] = [.powerLoss, .retry]
    #expect(
      FaultClass.allCases.allSatisfy { report.tally.faults[$0] == 0 || expected.contains($0) })
    // A second election occurs if the leader is outside the surviving quorum.
    #expect(report.tally.situations[.election] <= 2)
    // Requests rejected during that election and reads of compacted revisions fail legitimately.
    #expect(report.tally.answered * 100 >= report.tally.operations * 95)
  }

  @Test("no fault profile causes a violation", .optimized, arguments: FaultProfile.allCases)
  func invariants(profile: FaultProfile) {
    let simulation = Simulation(seed: 4, nodes: 3, profile: profile)
    let report = simulation.run()
    #expect(report.violation == nil, "\(simulation.replay)")
  }

  @Test("clusters of one, two and seven nodes work", arguments: [1, 2, 7])
  func sizes(nodes: Int) {
    let simulation = Simulation(seed: 5, nodes: nodes)
    let report = simulation.run()
    #expect(report.violation == nil, "\(simulation.replay)")
    #expect(report.tally.answered > 0)
  }

  // Full fault coverage is required only of longer runs in release builds (`BatchSummary`).
  @Test("a few seeds cover most fault classes", .optimized)
  func coverage() {
    var total = SimulationStatistics()
    for seed in 1...3 as ClosedRange<UInt64> {
      total += Simulation(seed: seed, nodes: 3, profile: .swarm).run().tally
      total += Simulation(seed: seed, nodes: 3, profile: .disks).run().tally
    }
    #expect(total.faults.missing.count < FaultClass.allCases.count / 2, "\(total.faults.missing)")
    #expect(
      total.situations[.election] > 10 && total.situations[.snapshotWritten] > 10
        && total.situations[.vipClaimed] > 10)
    #expect(total.situations[.snapshotInstalled] > 0 && total.situations[.unknownOutcome] > 0)
  }

  @Test("disks that ignore syncs are detected", .optimized)
  func lyingDisks() {
    let isFound = (1...10 as ClosedRange<UInt64>).contains { seed in
      var simulation = Simulation(seed: seed, nodes: 3, profile: .disks)
      simulation.disksIgnoreSyncs = true
      return simulation.run().violation != nil
    }
    #expect(isFound)
  }
}
