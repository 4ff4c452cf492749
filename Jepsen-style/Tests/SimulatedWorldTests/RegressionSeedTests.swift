import Exemptions
import Faults
import Testing

@testable import SimulatedWorld

@Suite("Regression seeds")
struct RegressionSeedTests {
  @Test("a seed is stale unless its run reaches every situation and exemption that it names")
  func stale() throws {
    let seeds = try RegressionSeed.parse("# comment\n7 5 hosts pinKept,unkillableUnit # why\n")
    let seed = try #require(seeds.first)
    #expect(seeds.count == 1 && seed.simulation == Simulation(seed: 7, nodes: 5, profile: .hosts))
    var statistics = SimulationStatistics()
    statistics.situations.add(.pinKept)
    #expect(seed.problem(with: statistics)?.contains("no longer reaches unkillableUnit;") == true)
    statistics.exemptions.add(.unkillableUnit)
    #expect(seed.problem(with: statistics) == nil)
    #expect(
      try RegressionSeed.parse(RegressionSeed.line(for: seed.simulation, statistics)) == seeds)
  }

  @Test("a file from Windows or a spreadsheet gives the same seeds")
  func variants() throws {
    let plain = try RegressionSeed.parse("# comment\n7 5 hosts pinKept,barrier\n")
    let text = "\u{FEFF}# comment\r\n7\t5\thosts\tpinKept, barrier\r\n"
    #expect(try RegressionSeed.parse(text) == plain)
  }

  @Test(
    "a file must list seeds, each with known situations",
    arguments: [
      "7 5 hosts", "7 5 hosts # pinKept", "7 5 hosts ,", "7 5 hosts pin", "7 8 calm barrier",
      "7 5 disk barrier", "", "# comment\n",
    ])
  func malformed(line: String) {
    #expect(throws: RegressionSeed.ParseError.self) { try RegressionSeed.parse(line) }
  }
}
