import Faults
import TestTraits
import Testing

@testable import SimulatedWorld

@Suite("Two holders of the VIP")
struct DuplicateVIPHolderTests {
  private func simulation(_ seed: UInt64) -> Simulation {
    var simulation = Simulation(seed: seed, nodes: 3, profile: .machines)
    simulation.fencesStayOpen = true
    return simulation
  }

  @Test("pitfall 61: fences that never close are detected")
  func detected() throws {
    let violations = (1...12 as ClosedRange<UInt64>).compactMap { simulation($0).run().violation }
    // Each violation reports either two holders or a stale holder of the VIP.
    #expect(violations.allSatisfy { $0.description.contains("the address") })
    #expect(violations.count >= 4, "\(violations)")
  }

  @Test(
    "the VIP only routes: histories stay linearizable with two holders", .optimized)
  func linearizable() throws {
    var overlaps = 0
    for seed in 1...12 as ClosedRange<UInt64> {
      var simulation = simulation(seed)
      simulation.allowsMultipleHolders = true
      let report = simulation.run()
      #expect(report.violation == nil, "\(simulation.replay)")
      overlaps += report.tally.rivalHolders
    }
    #expect(overlaps > 100, "a run without two holders shows nothing")
  }
}
