import ClientProtocol
import Determinism
import Exemptions
import Faults
import RaftTypes
import TestTraits
import Testing

@testable import SimulatedWorld

@Suite("Guarantees of watches, leases and locks")
struct CoordinationTests {
  private func time(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }

  @Test(
    "early lease expiry is detected, even if the renewal is acknowledged afterwards")
  func earlyExpiry() throws {
    var checker = LeaseExpiryChecker(maxDrift: 0)
    try checker.recordRenewal(1, 1000, since: time(100))
    try checker.recordExpiry(1, at: time(1100))
    try checker.recordRenewal(2, 1000, since: time(100))
    #expect(throws: SimulationViolation.self) { try checker.recordExpiry(2, at: time(1099)) }
    try checker.recordExpiry(3, at: time(2000))
    #expect(throws: SimulationViolation.self) {
      try checker.recordRenewal(3, 1000, since: time(1500))
    }
  }

  @Test(
    "fault-free runs exercise watches, leases and locks without violations", .optimized)
  func calm() throws {
    var statistics = SimulationStatistics()
    for seed in 1...12 as ClosedRange<UInt64> {
      let report = Simulation(seed: seed, nodes: 3, profile: .calm).run()
      #expect(report.violation == nil, "\(seed)")
      statistics += report.tally
    }
    #expect(statistics.situations[.revisionWatched] > 0 && statistics.situations[.watchResumed] > 0)
    #expect(statistics.situations[.leaseExpired] > 0 && statistics.situations[.lockGranted] > 0)
    #expect(
      statistics.situations[.serviceLockGranted] > 0 && statistics.situations[.sessionUsed] > 0
        && statistics.situations[.leaderObserved] > 0)
    #expect(statistics.situations[.leaderBatchObserved] > 0)
  }
}
