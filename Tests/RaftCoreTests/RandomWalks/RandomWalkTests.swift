import Determinism
import RaftCore
import RaftTypes
import TestTraits
import Testing

@Suite("Random walks")
struct RandomWalkTests {
  /// Blocks of ten seeds.
  static let blocks = UInt64(0)..<20

  // Both lengths include the seeds that `coverage` counts events in.
  @Test(
    "random faults preserve safety, and the healed cluster makes progress", .optimized,
    arguments: blocks.prefix(TestLength.choose(4, long: 20)))
  func walk(block: UInt64) throws {
    for seed in (block * 10)..<(block * 10 + 10) {
      var walk = RandomWalk(seed: seed)
      do {
        try walk.run(steps: 1800)
        try walk.heal()
      } catch {
        Issue.record("seed \(seed): \(error)")
        return
      }
    }
  }

  @Test(
    "membership churn and lost disks or hard states preserve safety", .optimized, arguments: blocks
  )
  func churn(block: UInt64) throws { try walk(block, .churn) }

  // No progress is demanded: where two nodes lost the same entry's body, and the third has it only
  // within a snapshot, nobody can lead until a person copies that snapshot
  // (docs/guides/NODE-REPAIR.md). Seed 48 is such a walk.
  @Test(
    "corruption on every disk loses nothing while an intact copy exists", .optimized,
    arguments: blocks)
  func corruption(block: UInt64) throws { try walk(block, .corruptAllDisks, heals: false) }

  @Test(
    "one diverged state machine at a time is safely repaired", .optimized,
    arguments: blocks)
  func divergence(block: UInt64) throws { try walk(block, .divergence) }

  @Test(
    "deposed leaders serve no stale lease reads", .optimized,
    arguments: blocks)
  func leases(block: UInt64) throws {
    for scenario in [nil, .churn] as [RandomWalk.FaultScenario?] {
      try walk(block, scenario, leases: true)
    }
  }

  /// - Parameter heals: whether progress is demanded besides safety.
  private func walk(
    _ block: UInt64, _ scenario: RandomWalk.FaultScenario?, leases: Bool = false, heals: Bool = true
  ) throws {
    for seed in (block * 3)..<(block * 3 + 3) {
      var walk = RandomWalk(seed: seed, scenario, leases: leases)
      do {
        try walk.run(steps: 1500)
        if heals { try walk.heal() }
      } catch {
        Issue.record("seed \(seed): \(error)")
        return
      }
    }
  }

  @Test("the same seed walks the same way")
  func reproducible() throws {
    for seed in UInt64(0)..<3 {
      var traces: [[String]] = []
      for _ in 0..<2 {
        var walk = RandomWalk(seed: seed, tracing: true)
        try walk.run(steps: 500)
        traces.append(walk.cluster.trace ?? [])
      }
      #expect(traces[0] == traces[1])
      #expect(traces[0].count > 300)
    }
  }

  @Test("the walks cover the intended events", .optimized)
  func coverage() throws {
    var (elections, installs, reads, transfers) = (0, 0, 0, 0)
    for seed in UInt64(0)..<30 {
      var walk = RandomWalk(seed: seed)
      try walk.run(steps: 1800)
      elections += walk.cluster.oracle.elections
      installs += walk.cluster.installs
      reads += walk.cluster.requests.readsDone
      transfers += walk.cluster.requests.transfers.filter { $0 != .notLeader }.count
    }
    var leaseReads = 0
    for seed in UInt64(0)..<20 {
      var walk = RandomWalk(seed: seed, leases: true)
      try walk.run(steps: 1800)
      leaseReads += walk.cluster.requests.leaseReads
    }
    #expect(leaseReads > 100)
    var (configurations, renewals, corrupted, quarantines) = (0, 0, 0, 0)
    for seed in UInt64(0)..<45 {
      var churn = RandomWalk(seed: seed, .churn)
      try churn.run(steps: 1500)
      configurations += churn.cluster.oracle.configurations
      renewals += churn.replacedIncarnations
      var corruption = RandomWalk(seed: seed, .corruptAllDisks)
      try corruption.run(steps: 1500)
      corrupted += corruption.corruptedSlots
      var divergence = RandomWalk(seed: seed, .divergence)
      try divergence.run(steps: 1500)
      quarantines += divergence.cluster.requests.quarantines
    }
    #expect(configurations > 40)
    #expect(renewals > 5)
    #expect(corrupted > 100)
    #expect(quarantines > 5)
    #expect(elections > 60)
    #expect(installs > 5)
    #expect(reads > 100)
    #expect(transfers > 20)
  }
}
