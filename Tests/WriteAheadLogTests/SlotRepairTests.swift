import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Repairing corrupt slots")
struct SlotRepairTests {
  /// Returns a log with entries 1...8, of which 4...6 are corrupt.
  private func damaged() throws -> (SimulatedDisk, WriteAheadLog<SimulatedDisk>) {
    let (disk, log) = try LogFixtures.log()
    for range in [UInt64(2)...3, 4...6, 7...8] {
      try log.append(LogFixtures.entries(1, range))
      try log.sync()
    }
    // The third record's header is in sector 3, after the second record's 64-byte header copy.
    let head = 4096 * 3 + 64
    disk.flip("wal/1.log", bit: (head + 70) * 8)
    return (disk, try LogFixtures.open(disk).log)
  }

  private var intact: [Entry] { [LogFixtures.genesis] + LogFixtures.entries(1, 2...8) }

  @Test("recovery reports the slots that need repair")
  func waiting() throws {
    let (_, log) = try damaged()
    #expect(log.faultySlots == (4...6).map { LogFixtures.position(1, $0) })
    #expect(log.last == LogFixtures.position(1, 8))
  }

  @Test("a repair replaces the corrupt slots and keeps later entries")
  func fills() throws {
    let (disk, log) = try damaged()
    try log.fill(LogFixtures.entries(1, 4...6))
    #expect(log.faultySlots.isEmpty)
    try log.sync()
    #expect(try LogFixtures.recover(disk).entries == intact)
  }

  @Test("a fill of some slots leaves the others faulty")
  func partial() throws {
    let (disk, log) = try damaged()
    try log.fill([LogFixtures.entry(1, 4), LogFixtures.entry(1, 6)])
    try log.sync()
    let recovery = try LogFixtures.recover(disk)
    #expect(recovery.faulty == [LogFixtures.position(1, 5)])
    #expect(recovery.entries.count == 7)
  }

  @Test("entries for slots that are not faulty, or of another term, change nothing")
  func unrelatedEntries() throws {
    let (disk, log) = try damaged()
    let before = disk.steps
    try log.fill([LogFixtures.entry(2, 4), LogFixtures.entry(1, 8), LogFixtures.entry(1, 9)])
    try log.sync()
    #expect(disk.steps == before)
    #expect(log.faultySlots.count == 3)
  }

  @Test("an append from a faulty slot on replaces it")
  func replaced() throws {
    let (disk, log) = try damaged()
    try log.append([LogFixtures.entry(2, 5)])
    #expect(log.faultySlots == [LogFixtures.position(1, 4)])
    try log.sync()
    #expect(try LogFixtures.recover(disk).slots.last == .entry(LogFixtures.entry(2, 5)))
  }

  @Test("a crash during repair loses no later acknowledged entry")
  func crashes() throws {
    let (disk, _) = try damaged()
    for step in 1...4 {
      let copy = disk.copy()
      let log = try LogFixtures.open(copy).log
      copy.crashStep = copy.steps + step
      try? log.fill(LogFixtures.entries(1, 4...6))
      _ = try? log.sync()
      var random = SeededRandom(seed: UInt64(step))
      for _ in 0..<40 {
        let recovery = try LogFixtures.open(copy.afterCrash(&random)).recovery
        #expect(recovery.slots.map(\.position) == intact.map(\.position))
        for entry in intact where !(4...6).contains(entry.index.number) {
          #expect(recovery.entries.contains(entry))
        }
      }
    }
  }
}
