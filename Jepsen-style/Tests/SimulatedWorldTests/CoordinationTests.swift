import ClientProtocol
import Determinism
import Faults
import RaftTypes
import TestTraits
import Testing

@testable import SimulatedWorld

@Suite("What clients that coordinate may rely on")
struct CoordinationTests {
  private func time(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }

  @Test(
    "a lease that ends before its time is noticed, also when its holder hears late of a renewal")
  func early() throws {
    var promises = LeasePromises(driftMost: 0)
    try promises.promised(1, 1000, since: time(100))
    try promises.ended(1, at: time(1100))
    try promises.promised(2, 1000, since: time(100))
    #expect(throws: Violation.self) { try promises.ended(2, at: time(1099)) }
    try promises.ended(3, at: time(2000))
    #expect(throws: Violation.self) { try promises.promised(3, 1000, since: time(1500)) }
  }

  @Test(
    "clients of a calm cluster use watches, leases and locks, and hear nothing wrong", .optimized)
  func calm() throws {
    var tally = Tally()
    for seed in 1...12 as ClosedRange<UInt64> {
      let report = Simulation(seed: seed, nodes: 3, profile: .calm).run()
      #expect(report.violation == nil, "\(seed)")
      tally += report.tally
    }
    #expect(tally.revisionsWatched > 0 && tally.watchesResumed > 0)
    #expect(tally.leasesEnded > 0 && tally.locks > 0)
    #expect(tally.serviceLocks > 0 && tally.sessionUses > 0 && tally.leadersObserved > 0)
    #expect(tally.leaderBatches > 0)
  }

  // Some mutants are killed only in these situations, so the seeds must keep reaching them.
  @Test("faulty runs reach the situations that random faults alone rarely produce", .optimized)
  func coverage() throws {
    var tally = Tally()
    for seed in 1...100 as ClosedRange<UInt64> {
      let report = Simulation(seed: seed, nodes: 3, profile: .members).run()
      #expect(report.violation == nil, "\(seed)")
      tally += report.tally
    }
    #expect(tally.movesInterrupted > 0)
    #expect(tally.staleReadsWithoutLeader > 0 && tally.staleReads > tally.staleReadsWithoutLeader)
    #expect(tally.changesWithFailedNodes > 0 && tally.demotionsRejected > 0)
  }
}
