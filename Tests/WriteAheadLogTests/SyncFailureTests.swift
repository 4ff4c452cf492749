import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("A failed sync is final")
struct SyncFailureTests {
  private let syncError = FileSystemError.io(path: "wal/1.log", operation: "fdatasync", code: 5)

  /// Returns a log in which entries 1...3 are durable and the sync of entry 4 has failed.
  private func poisoned() throws -> (SimulatedDisk, WriteAheadLog<SimulatedDisk>) {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...3))
    try log.sync()
    try log.append([LogFixtures.entry(1, 4)])
    disk.faults[disk.steps + 2] = syncError
    #expect(throws: LogError.poisoned(syncError)) { try log.sync() }
    return (disk, log)
  }

  @Test("pitfall 48: after one failed sync every call is refused, though the disk works again")
  func everyCall() throws {
    let (disk, log) = try poisoned()
    let steps = disk.steps
    #expect(log.durable == LogFixtures.position(1, 3))
    #expect(throws: LogError.poisoned(syncError)) { try log.sync() }
    #expect(throws: LogError.poisoned(syncError)) { try log.append([LogFixtures.entry(1, 5)]) }
    #expect(throws: LogError.poisoned(syncError)) { try log.fill([]) }
    #expect(throws: LogError.poisoned(syncError)) { try log.saveBallot(.blank) }
    #expect(throws: LogError.poisoned(syncError)) { try log.compact(through: .zero) }
    #expect(disk.steps == steps)
  }

  @Test("pitfall 48: recovery makes entries found only in the page cache durable")
  func restartDoesNotTrustTheCache() throws {
    let (disk, _) = try poisoned()
    let recovery = try LogFixtures.open(disk).recovery
    #expect(recovery.entries.last == LogFixtures.entry(1, 4))
    var random = SeededRandom(seed: 1)
    for _ in 0..<50 {
      let found = try LogFixtures.open(disk.afterCrash(&random)).recovery
      #expect(found.entries == recovery.entries)
    }
  }

  @Test("pitfall 48: a fault of any write or sync loses nothing that was acknowledged")
  func anyFault() throws {
    for seed in UInt64(1)...6 {
      let steps = CrashTests.crash(seed: seed, step: nil).disk.steps
      for step in stride(from: 20, through: steps, by: 2) {
        let disk = LogFixtures.emptyDisk()
        disk.faults[step] = .io(path: "any", operation: "any", code: 5)
        var workload = RandomWorkload(seed: seed)
        try? workload.run(on: disk)
        var random = SeededRandom(seed: seed)
        try CrashTests.check(disk.afterCrash(&random), workload.oracle, "fault in step \(step)")
      }
    }
  }

  @Test("a failed hard state sync also poisons the log")
  func hardState() throws {
    let (disk, log) = try LogFixtures.log()
    disk.faults[disk.steps + 2] = syncError
    #expect(throws: LogError.poisoned(syncError)) {
      try log.saveBallot(HardState(term: Term(2), vote: NodeID(2)))
    }
    #expect(throws: LogError.poisoned(syncError)) { try log.append([LogFixtures.entry(1, 2)]) }
  }
}
