import RaftTypes
import SimulatedStorage
import TestTraits
import Testing

@testable import WriteAheadLog

@Suite("Exhaustive crash states")
struct CrashStatesTests {
  /// The workload to crash: the scripted one, or a random one with the given seed.
  private enum WorkloadKind: Sendable {
    case scripted
    case seeded(UInt64)

    static let all: [WorkloadKind] = [.scripted] + (11...14).map { .seeded($0) }

    /// Runs the workload with a power failure at `step`. Returns the disk and an oracle of the
    /// writes acknowledged before the failure.
    func crash(in step: Int?) -> (disk: SimulatedDisk, oracle: DurabilityOracle) {
      if case .seeded(let seed) = self { return CrashTests.crash(seed: seed, step: step) }
      let disk = LogFixtures.emptyDisk()
      disk.crashStep = step
      var workload = ScriptedWorkload(on: disk)
      do {
        try workload.run()
      } catch {
        #expect(disk.isDown, "step \(step ?? 0): \(error)")
      }
      return (disk, workload.oracle)
    }
  }

  @Test(
    "pitfall 52: no crash outcome at any write, sync or rename loses synced data",
    .optimized)
  func everyState() throws {
    var states: Set<Int> = []
    var boundaries = 0
    for workload in WorkloadKind.all {
      let steps = workload.crash(in: nil).disk.steps
      boundaries += steps
      for step in 1...steps {
        let (disk, oracle) = workload.crash(in: step)
        for outcome in CrashOutcome.all {
          let found = disk.afterCrash(outcome)
          guard states.insert(found.fingerprint).inserted else { continue }
          try CrashTests.check(found, oracle, "\(workload), step \(step), \(outcome)")
        }
      }
    }
    print("\(states.count) crash states from \(boundaries) boundaries, each recovered and checked")
    #expect(states.count >= 2000)
  }

  @Test(
    "pitfall 52: a second failure at every boundary of the recovery loses nothing either",
    .optimized)
  func everyRecovery() throws {
    var states: Set<Int> = []
    for workload in WorkloadKind.all {
      for step in 1...workload.crash(in: nil).disk.steps {
        let (disk, oracle) = workload.crash(in: step)
        for outcome in [
          CrashOutcome.everything, .nothing, .sectors(mask: 1), .seeded(UInt64(step)),
        ] {
          for found in Self.recoveries(of: disk.afterCrash(outcome)) {
            guard states.insert(found.fingerprint).inserted else { continue }
            try CrashTests.check(found, oracle, "\(workload), step \(step), \(outcome), again")
          }
        }
      }
    }
    print("\(states.count) states after a second failure, each recovered and checked")
    #expect(states.count >= 500)
  }

  @Test(
    "pitfall 52: state recovered after a process crash survives a power failure", .optimized)
  func everyRestart() throws {
    for workload in WorkloadKind.all {
      for step in 1...workload.crash(in: nil).disk.steps {
        for outcome in [CrashOutcome.nothing, .contents, .newest, .oldest, .seeded(UInt64(step))] {
          let (disk, _) = workload.crash(in: step)
          disk.restart()
          let openResult = try WriteAheadLog.open(
            disk, LogFixtures.options, renewal: LogFixtures.renewal)
          guard case .opened(let log, let recovery) = openResult else { continue }
          let next = LogFixtures.entry(1000, log.last.index.number + 1)
          try log.append([next])
          try log.sync()
          let context = "\(workload), step \(step) \(disk.trace[step - 1]), \(outcome)"
          do {
            let again = try LogFixtures.recover(disk.afterCrash(outcome))
            #expect(again.slots == recovery.slots + [.entry(next)], "\(context)")
            #expect(again.ballot == recovery.ballot, "\(context)")
            #expect(again.snapshot?.path == recovery.snapshot?.path, "\(context)")
          } catch {
            Issue.record("\(context): \(error)")
          }
        }
      }
    }
  }

  /// Returns the disk states that a crash at each step of recovering `disk` can leave.
  private static func recoveries(of disk: SimulatedDisk) -> [SimulatedDisk] {
    var found: [SimulatedDisk] = []
    for boundary in 1... {
      let once = disk.copy()
      once.crashStep = boundary
      _ = try? WriteAheadLog.open(once, LogFixtures.options, renewal: LogFixtures.renewal)
      guard once.isDown else { break }
      for outcome in [CrashOutcome.everything, .nothing, .names, .torn(bytes: 64)] {
        found.append(once.afterCrash(outcome))
      }
    }
    return found
  }

  @Test("the scripted workload covers every kind of disk operation")
  func coverage() {
    let trace = WorkloadKind.scripted.crash(in: nil).disk.trace
    for kind in [
      "create wal/", "create snapshots/", "write wal/", "write ballot", "write snapshots/",
      "allocate", "sync wal/", "sync ballot", "sync snapshots/", "sync directory wal",
      "sync directory snapshots", "rename wal/", "rename snapshots/", "remove snapshots/",
      "truncate wal/", "truncate snapshots/",
    ] {
      #expect(trace.contains { $0.hasPrefix(kind) }, "no step begins with \(kind)")
    }
  }
}
