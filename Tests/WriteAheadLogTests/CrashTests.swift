import Determinism
import RaftTypes
import SimulatedStorage
import TestTraits
import Testing

@testable import WriteAheadLog

@Suite("A power failure at every boundary")
struct CrashTests {
  /// Runs the random workload for `seed` with a power failure at `step`. Returns the disk and an
  /// oracle of the writes acknowledged before the failure.
  static func crash(seed: UInt64, step: Int?) -> (disk: SimulatedDisk, oracle: DurabilityOracle) {
    let disk = LogFixtures.emptyDisk()
    disk.crashStep = step
    var workload = RandomWorkload(seed: seed)
    try? workload.run(on: disk)
    return (disk, workload.oracle)
  }

  @Test(
    "pitfall 52: whatever write, sync or rename it hits, nothing synced is lost or invented",
    .optimized,
    arguments: UInt64(1)...8)
  func everyBoundary(seed: UInt64) throws {
    let steps = Self.crash(seed: seed, step: nil).disk.steps
    #expect(steps > 40)
    for step in 1...steps {
      let (disk, oracle) = Self.crash(seed: seed, step: step)
      var random = SeededRandom(seed: seed &* 7919 &+ UInt64(step))
      for _ in 0..<3 { try Self.check(disk.afterCrash(&random), oracle, "step \(step)") }
    }
  }

  @Test(
    "a power failure during recovery loses nothing either", arguments: UInt64(101)...104)
  func duringRecovery(seed: UInt64) throws {
    let steps = Self.crash(seed: seed, step: nil).disk.steps
    var random = SeededRandom(seed: seed)
    for step in stride(from: 20, through: steps, by: 3) {
      let (disk, oracle) = Self.crash(seed: seed, step: step)
      let once = disk.afterCrash(&random)
      once.crashStep = 1 + Int(random.below(6))
      _ = try? WriteAheadLog.open(once, LogFixtures.options, renewal: LogFixtures.renewal)
      try Self.check(once.afterCrash(&random), oracle, "step \(step), then \(once.steps)")
    }
  }

  /// Recovers `disk`, checks the result against the oracle, and verifies that the log accepts new
  /// appends.
  static func check(_ disk: SimulatedDisk, _ oracle: DurabilityOracle, _ context: String) throws {
    switch try WriteAheadLog.open(disk, LogFixtures.options, renewal: LogFixtures.renewal) {
    case .unformatted:
      #expect(oracle.end == LogFixtures.position(0, 1) && oracle.hardState == .blank, "\(context)")
      try WriteAheadLog.format(
        disk, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
      #expect(try LogFixtures.open(disk).recovery.entries == [LogFixtures.genesis], "\(context)")
    case .opened(let log, let recovery):
      let violations = oracle.violations(to: recovery)
      #expect(violations == [], "\(context): \(disk.trace.suffix(3))")
      let next = LogFixtures.entry(1000, log.last.index.number + 1)
      try log.append([next])
      try log.sync()
      let again = try LogFixtures.recover(disk)
      #expect(again.slots == recovery.slots + [.entry(next)], "\(context)")
      #expect(again.ballot == recovery.ballot, "\(context)")
    }
  }
}
