import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Reading a corrupt data directory")
struct LogContentsTests {
  @Test("an intact directory reads the same as in recovery and is not modified")
  func intact() throws {
    for seed in UInt64(1)...6 {
      let disk = LogFixtures.emptyDisk()
      var workload = RandomWorkload(seed: seed)
      try workload.run(on: disk)
      let before = disk.steps
      let contents = try LogContents(disk)
      #expect(disk.steps == before)
      let recovery = try LogFixtures.recover(disk)
      #expect(contents.identity == recovery.identity)
      #expect(contents.slots == recovery.slots, "seed \(seed)")
      #expect(contents.snapshots.first == recovery.snapshot)
      #expect(contents.damages.isEmpty && !contents.isLogCut)
    }
  }

  @Test("a corrupt record is a faulty slot, and an unparsable region ends the log")
  func damaged() throws {
    let (disk, log) = try LogFixtures.log()
    for index in UInt64(2)...30 {
      try log.append([LogFixtures.entry(1, index)])
      try log.sync()
    }
    let intact = try LogContents(disk)
    #expect(intact.last == LogFixtures.position(1, 30))
    let corrupted = disk.copy()
    corrupted.flip("wal/1.log", bit: (4096 + 128 + 64 + 30) * 8)
    let one = try LogContents(corrupted)
    #expect(one.slots.first == .faulty(LogFixtures.position(0, 1)) && one.last == intact.last)
    let torn = disk.copy()
    torn.corrupt("wal/2.log", sector: 3)
    torn.corrupt("wal/2.log", sector: 4)
    let cut = try LogContents(torn)
    #expect(cut.isLogCut && !cut.damages.isEmpty)
    #expect(cut.last < intact.last)
    #expect(intact.slots.starts(with: cut.slots))
    let missingSegment = disk.copy()
    try missingSegment.remove("wal/2.log")
    let hole = try LogContents(missingSegment)
    #expect(hole.isLogCut && hole.damages.first?.path == "wal/3.log")
    #expect(intact.slots.starts(with: hole.slots))
  }

  @Test("the last position is the snapshot's when it supersedes the log")
  func snapshotAhead() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...5))
    try log.sync()
    _ = try LogFixtures.write(disk, LogFixtures.snapshot(1, 4))
    #expect(try LogContents(disk).last == LogFixtures.position(1, 5))
    _ = try LogFixtures.write(disk, LogFixtures.snapshot(2, 5))
    #expect(try LogContents(disk).last == LogFixtures.position(2, 5))
    _ = try LogFixtures.write(disk, LogFixtures.snapshot(2, 9))
    #expect(try LogContents(disk).last == LogFixtures.position(2, 9))
  }

  private static func level(_ number: UInt8, _ term: UInt64, _ index: UInt64) -> Entry {
    Entry(
      position: LogFixtures.position(term, index), logTime: .zero,
      payload: .level(FeatureLevel(number)))
  }

  private func newerFormat(on disk: SimulatedDisk) -> String? {
    let error = #expect(throws: LogError.self) { try LogContents(disk) }
    return error.flatMap { NewerFormatError($0) }?.finding
  }

  @Test("a log of an unknown level is rejected, unless a later leader overwrote the level's entry")
  func unknownLevel() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append([LogFixtures.entry(1, 2), Self.level(200, 1, 3), LogFixtures.entry(1, 4)])
    try log.append([LogFixtures.entry(2, 4)])
    try log.sync()
    #expect(newerFormat(on: disk) == "feature level 200 is unknown to this release")
    try log.append([Self.level(FeatureLevel.newest.number, 3, 3)])
    try log.sync()
    #expect(try LogContents(disk).damages.isEmpty)
  }
}
