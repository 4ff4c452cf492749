import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Torn writes are truncated, corruption is not")
struct TornWriteTests {
  @Test("pitfall 67: a corrupt last acknowledged record is kept as faulty slots")
  func lastRecord() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...3))
    try log.sync()
    try log.append(LogFixtures.entries(1, 4...6))
    try log.sync()
    let head = try #require(offsets(disk).last)
    disk.flip("wal/1.log", bit: (head + 64 + 40) * 8)
    let recovery = try LogFixtures.open(disk).recovery
    #expect(recovery.faulty == (4...6).map { LogFixtures.position(1, $0) })
    #expect(
      recovery.notes == [
        .faultyRecord(
          path: "wal/1.log", offset: head, first: LogFixtures.position(1, 4),
          last: LogFixtures.position(1, 6))
      ])
  }

  @Test("only the last batch of appends can be torn, whatever repairs follow it")
  func lastBatch() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...3))
    try log.sync()
    try log.append([LogFixtures.entry(2, 4), LogFixtures.entry(3, 5)])
    try log.sync()
    disk.flip("wal/1.log", bit: (offsets(disk)[1] + 64 + 40) * 8)
    let (reopened, recovery) = try LogFixtures.open(disk)
    #expect(recovery.possiblyTornFrom == LogIndex(4))
    try reopened.fill(LogFixtures.entries(1, 2...3))
    try reopened.sync()
    #expect(try LogFixtures.open(disk).recovery.possiblyTornFrom == LogIndex(4))
  }

  @Test("pitfall 67: the last record's slots survive the loss of its whole sector")
  func lastSector() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...3))
    try log.sync()
    let head = try #require(offsets(disk).last)
    disk.corrupt("wal/1.log", sector: head / 4096)
    #expect(
      try LogFixtures.open(disk).recovery.slots == [
        .entry(LogFixtures.genesis), .faulty(LogFixtures.position(1, 2)),
        .faulty(LogFixtures.position(1, 3)),
      ])
  }

  /// Returns a log with entries 1...3 followed by a torn batch of two records (terms 2 and 3), the
  /// first of which is missing.
  private func torn() throws -> (disk: SimulatedDisk, cut: Int) {
    let (disk, log) = try LogFixtures.log()
    try log.append([LogFixtures.entry(1, 2)])
    try log.sync()
    try log.append([LogFixtures.entry(1, 3)])
    try log.sync()
    let before = disk.bytes("wal/1.log")
    try log.append([LogFixtures.entry(2, 4), LogFixtures.entry(3, 5)])
    try log.sync()
    let locations = offsets(disk)
    var torn = disk.bytes("wal/1.log")
    let first = locations[3]..<locations[4]
    torn.replaceSubrange(first, with: before[first])
    disk.setBytes("wal/1.log", torn)
    return (disk, locations[3])
  }

  @Test("pitfall 49: a torn tail is truncated and reported")
  func tear() throws {
    let (disk, cut) = try torn()
    let recovery = try LogFixtures.open(disk).recovery
    #expect(recovery.entries.map(\.position.index.number) == [1, 2, 3])
    #expect(recovery.notes == [.tornTailCut(path: "wal/1.log", offset: cut)])
  }

  @Test("leftovers of a torn tail are never read as the next record")
  func leftovers() throws {
    let (disk, _) = try torn()
    let log = try LogFixtures.open(disk).log
    try log.append([LogFixtures.entry(4, 4)])
    try log.sync()
    #expect(try LogFixtures.recover(disk).entries.last == LogFixtures.entry(4, 4))
  }

  @Test("pitfall 49: a hole before a record that was written later is refused, never cut")
  func hole() throws {
    let (disk, log) = try LogFixtures.log()
    for index in UInt64(2)...5 {
      try log.append([LogFixtures.entry(1, index)])
      try log.sync()
    }
    let locations = offsets(disk)
    disk.corrupt("wal/1.log", sector: locations[2] / 4096)
    disk.corrupt("wal/1.log", sector: locations[2] / 4096 + 1)
    let thrown = #expect(throws: LogError.self) { _ = try LogFixtures.open(disk) }
    guard case .damaged(let damage) = thrown else {
      Issue.record("\(String(describing: thrown))")
      return
    }
    #expect(damage.path == "wal/1.log" && damage.offset == locations[2])
    #expect(damage.remedy == CorruptionReport.rejoin)
  }

  @Test("pitfall 49: a lost conflict at a segment's end is refused, though the log seems to go on")
  func lostConflict() throws {
    let disk = LogFixtures.emptyDisk()
    let options = LogOptions(segmentSize: 4 * 4096, reserveSize: 0, spareLimit: 1)
    try WriteAheadLog.format(disk, LogFixtures.identity, genesis: LogFixtures.genesis, options)
    guard
      case .opened(let log, _) = try WriteAheadLog.open(disk, options, renewal: LogFixtures.renewal)
    else { return }
    let groups = [
      LogFixtures.entries(1, 2...5), LogFixtures.entries(1, 6...6), LogFixtures.entries(2, 3...4),
      LogFixtures.entries(2, 5...5),
    ]
    for group in groups {
      try log.append(group)
      try log.sync()
    }
    // Each segment holds two batches, so the conflicting append is in the last two sectors of
    // segment 2.
    disk.corrupt("wal/2.log", sector: 2)
    disk.corrupt("wal/2.log", sector: 3)
    let thrown = #expect(throws: LogError.self) { _ = try LogFixtures.open(disk) }
    guard case .damaged(let damage) = thrown else {
      Issue.record("\(String(describing: thrown))")
      return
    }
    #expect(damage.path == "wal/2.log" && damage.offset == 2 * 4096 + 64)
  }

  /// Returns the offsets of the record headers in the first segment.
  private func offsets(_ disk: SimulatedDisk) -> [Int] {
    var found: [Int] = []
    try? LogInspection(disk).run { finding in
      if case .record(let record, _) = finding { found.append(record.offset) }
    }
    return found
  }
}
