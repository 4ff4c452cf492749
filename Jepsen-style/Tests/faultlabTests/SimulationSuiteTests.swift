import Faults
import SimulatedWorld
import SimulationJobs
import Testing

@Suite("The seeds that guard a commit")
struct SimulationSuiteTests {
  @Test(
    "a mutant meets exactly the jobs that CI runs, whatever its hints",
    arguments: [nil, "hosts", "orders"], [nil, 5])
  func sameJobs(profile: String?, nodes: Int?) {
    let jobs = SimulationSuite.allJobs(preferring: profile, nodes: nodes)
    let expected = SimulationSuite.allCases.flatMap(\.jobs)
    #expect(jobs.count == expected.count && Set(jobs) == Set(expected))
    #expect(Set(jobs).count == jobs.count)
  }

  @Test("a mutant's hints choose the first job")
  func hints() {
    #expect(SimulationSuite.allJobs(preferring: "deaths", nodes: nil).first == .deaths)
    let first = SimulationSuite.allJobs(preferring: "disks", nodes: 1).first
    #expect(first == .seed(Simulation(seed: 1, nodes: 1, profile: .disks)))
  }
}
