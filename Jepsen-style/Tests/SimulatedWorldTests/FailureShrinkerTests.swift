import Determinism
import Faults
import TestTraits
import Testing

@testable import SimulatedWorld

@Suite("Shrinking a run that fails")
struct FailureShrinkerTests {
  // Disks that ignore syncs cause a violation with many seeds; this is the first such simulation.
  private static let failing: Simulation? = (1...40 as ClosedRange<UInt64>).lazy.map { seed in
    var simulation = Simulation(seed: seed, nodes: 3, profile: .disks)
    simulation.disksIgnoreSyncs = true
    simulation.reduction.until = .seconds(3)
    return simulation
  }.first { $0.run().violation != nil }

  @Test("the shrunk run violates the same invariant when replayed", .optimized)
  func sameViolation() throws {
    let failing = try #require(Self.failing)
    var shrinker = try #require(FailureShrinker(failing, limit: 20, run: FailureShrinker.here))
    let before = shrinker.outcome
    shrinker.shrink()
    let after = shrinker.simulation.run()
    #expect(after.violation?.promise == before.promise)
    #expect(after.tally.faultsInjected <= before.tally.faultsInjected)
    #expect(after.tally.events <= before.tally.events)
    #expect(shrinker.attempts <= 20)
  }

  @Test("a passing run is not shrunk", .optimized)
  func clean() {
    #expect(
      FailureShrinker(Simulation(seed: 1, nodes: 3, profile: .calm), run: FailureShrinker.here)
        == nil)
  }

  @Test("shrinking keeps only the two faults that together cause the failure")
  func delta() throws {
    // A fake system that fails only if faults 5 and 11 (of 24) are both injected.
    func fails(_ simulation: Simulation) -> FailureShrinker.Outcome {
      let omitted = simulation.reduction
      var statistics = SimulationStatistics()
      statistics.events = 1
      statistics.faultsDrawn = 24
      let isBroken = !omitted.omits(5) && !omitted.omits(11)
      return FailureShrinker.Outcome(promise: isBroken ? "it" : nil, tally: statistics)
    }
    var shrinker = try #require(FailureShrinker(Simulation(seed: 1, nodes: 1), run: fails))
    shrinker.shrink()
    #expect(SimulationReduction.text(shrinker.simulation.reduction.without) == "1-4,6-10,12-24")
  }

  @Test("ranges round-trip through text", arguments: ["3,7-19", "1", "", "2-2"])
  func ranges(text: String) throws {
    let ranges = try #require(SimulationReduction.ranges(text))
    #expect(SimulationReduction.ranges(SimulationReduction.text(ranges)) == ranges)
  }

  @Test("invalid ranges are rejected", arguments: ["a", "7-3", "1-2-3", "-", "1,,x"])
  func invalidRanges(text: String) { #expect(SimulationReduction.ranges(text) == nil) }

  @Test("the replay command includes every reduction")
  func replay() {
    var simulation = Simulation(seed: 7, nodes: 3, profile: .disks)
    simulation.reduction.omit([3, 7, 8, 9])
    simulation.reduction.until = .milliseconds(4200)
    simulation.reduction.clients = 2
    simulation.reduction.operations = 9
    simulation.reduction.tame = [.losses, .drift]
    #expect(
      simulation.replay == "faultlab replay 7 --nodes 3 --profile disks --without 3,7-9 "
        + "--until 4200ms --clients 2 --operations 9 --tame losses,drift")
  }

  @Test("a violation's name omits run-specific details")
  func violationNames() {
    #expect(SimulationViolation("register: no order explains 3").promise == "register")
    #expect(
      SimulationViolation("n12 leads T3 and hears nobody").promise == "n… leads T… and hears nobody"
    )
  }
}
