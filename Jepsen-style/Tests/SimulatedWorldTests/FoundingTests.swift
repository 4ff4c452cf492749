import Testing

@testable import SimulatedWorld

@Suite("Founding a cluster from empty volumes")
struct FoundingTests {
  @Test("crashes, wipes, partitions and stale responses never found a second cluster")
  func seeds() throws {
    var (revised, wiped) = (0, 0)
    for seed in UInt64(1)...3000 {
      var simulation = FoundingSimulation(seed: seed)
      try simulation.run()
      if simulation.proposals > 1 { revised += 1 }
      if simulation.wipes > 0 { wiped += 1 }
    }
    #expect(revised > 300 && wiped > 1500, "the faults must strike while founding is in progress")
  }
}
