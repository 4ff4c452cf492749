import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Entries are read back from a log in use")
struct LogReaderTests {
  private static func positions(_ entries: [Entry]) -> [LogPosition] { entries.map(\.position) }

  /// Returns a multi-segment log with the genesis entry and `count` more, three per record.
  private static func longLog(
    _ count: UInt64
  ) throws -> (SimulatedDisk, WriteAheadLog<SimulatedDisk>, [Entry]) {
    let (disk, log) = try LogFixtures.log()
    let entries = LogFixtures.entries(1, 2...count + 1, size: 900)
    for start in stride(from: 0, to: entries.count, by: 3) {
      try log.append(Array(entries[start..<min(start + 3, entries.count)]))
      try log.sync()
    }
    return (disk, log, [LogFixtures.genesis] + entries)
  }

  @Test("any range reads back as written, in any order")
  func parts() throws {
    let (disk, log, entries) = try Self.longLog(200)
    #expect(log.segments.count > 10)
    var reader = LogReader(disk)
    var random = SeededRandom(seed: 3)
    for _ in 0..<100 {
      let start = Int(random.below(UInt64(entries.count)))
      let part = Array(entries[start...].prefix(Int(random.below(12)) + 1))
      #expect(reader.entries(at: Self.positions(part)) == part)
    }
    let scattered = stride(from: 1, to: entries.count, by: 17).map { entries[$0] }
    #expect(reader.entries(at: Self.positions(scattered)) == scattered)
    #expect(reader.entries(at: []) == [])
  }

  @Test("two interleaved sequential reads keep separate cursors")
  func interleavedCursors() throws {
    let (disk, _, entries) = try Self.longLog(200)
    func read(_ starts: [Int]) -> Int {
      let before = disk.bytesRead
      var reader = LogReader(disk)
      for step in stride(from: 0, to: 60, by: 5) {
        for start in starts {
          let part = Array(entries[(start + step)...].prefix(5))
          #expect(reader.entries(at: Self.positions(part)) == part)
        }
      }
      return disk.bytesRead - before
    }
    #expect(read([3, 101]) == read([3]) + read([101]))
  }

  @Test("a segment with a corrupt header is skipped without affecting others")
  func header() throws {
    let (disk, _, entries) = try Self.longLog(60)
    let locations = try LogFixtures.bodyLocations(disk)
    let last = try #require(locations[LogIndex(61)])
    for copy in [0, 4096] { disk.flip(last.path, bit: (copy + 20) * 8) }
    var reader = LogReader(disk)
    let read = reader.entries(at: Self.positions(entries))
    #expect(read == entries.filter { locations[$0.index]?.path != last.path })
    #expect(read.count < entries.count)
  }

  @Test("sequential reads do not reread earlier records")
  func sequentialReads() throws {
    let (disk, _, entries) = try Self.longLog(200)
    let before = disk.bytesRead
    var reader = LogReader(disk)
    for start in stride(from: 0, to: entries.count, by: 5) {
      let part = Array(entries[start...].prefix(5))
      #expect(reader.entries(at: Self.positions(part)) == part)
    }
    let sequentialBytes = disk.bytesRead - before
    for start in stride(from: 0, to: entries.count, by: 5) {
      var fresh = LogReader(disk)
      _ = fresh.entries(at: Self.positions(Array(entries[start...].prefix(5))))
    }
    #expect(disk.bytesRead - before - sequentialBytes > sequentialBytes)
  }

  @Test("overwritten entries are not mistaken for their replacements")
  func replaced() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...6))
    try log.sync()
    let later = LogFixtures.entries(2, 4...9)
    try log.append(later)
    try log.sync()
    var reader = LogReader(disk)
    let intact = [LogFixtures.genesis] + LogFixtures.entries(1, 2...3) + later
    #expect(reader.entries(at: Self.positions(intact)) == intact)
    #expect(reader.entries(at: Self.positions(later)) == later)
    #expect(reader.entries(at: [LogFixtures.position(3, 5)]) == [])
  }

  @Test("corrupt entries are omitted until repaired")
  func corruptEntries() throws {
    let (disk, log) = try LogFixtures.log()
    for range in [UInt64(2)...3, 4...6, 7...8] {
      try log.append(LogFixtures.entries(1, range))
      try log.sync()
    }
    let location = try #require(try LogFixtures.bodyLocations(disk)[LogIndex(5)])
    disk.flip(location.path, bit: (location.offset + 6) * 8)
    var reader = LogReader(disk)
    let wanted = (2...8).map { LogFixtures.position(1, $0) }
    let intact = LogFixtures.entries(1, 2...3) + LogFixtures.entries(1, 7...8)
    #expect(reader.entries(at: wanted) == intact)
    let later = try LogFixtures.open(disk).log
    try later.fill(LogFixtures.entries(1, 4...6))
    try later.sync()
    #expect(reader.entries(at: wanted) == LogFixtures.entries(1, 2...8))
  }

  @Test("a gap loses the rest of its segment but not later segments")
  func gap() throws {
    let (disk, _, entries) = try Self.longLog(60)
    let locations = try LogFixtures.bodyLocations(disk)
    let first = try #require(locations[LogIndex(2)])
    // Corrupt both copies of the second record's header, which makes the third unreachable.
    let second = try #require(locations[LogIndex(5)])
    #expect(first.path == second.path)
    for offset in stride(from: second.offset - 64, to: second.offset + 12_000, by: 32) {
      disk.flip(second.path, bit: offset * 8)
    }
    var reader = LogReader(disk)
    let read = reader.entries(at: Self.positions(entries))
    let laterEntries = entries.filter { locations[$0.index].map { $0.path != first.path } ?? false }
    #expect(read.suffix(laterEntries.count) == laterEntries[...])
    #expect(read.count < entries.count)
    #expect(read == entries.filter { read.contains($0) })
  }

  @Test("segments that were recycled meanwhile, or a disk that cannot be read, give nothing")
  func recycledSegments() throws {
    let (disk, log, entries) = try Self.longLog(60)
    var reader = LogReader(disk)
    #expect(reader.entries(at: Self.positions(entries)).count == entries.count)
    for index in [UInt64(30), 60] {
      try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, index)))
    }
    try log.compact(through: LogIndex(60))
    try log.runCleanupJobs(disk)
    #expect(reader.entries(at: Self.positions(Array(entries[1...3]))) == [])
    let last = Array(entries.suffix(2))
    #expect(reader.entries(at: Self.positions(last)) == last)
  }

  @Test("a sector that the disk cannot read costs its record alone")
  func unreadable() throws {
    let (disk, _, entries) = try Self.longLog(60)
    let locations = try LogFixtures.bodyLocations(disk)
    let location = try #require(locations[LogIndex(5)])
    disk.unreadable[location.path] = [location.offset / 4096]
    var reader = LogReader(disk)
    let intact = entries.filter { entry in
      locations[entry.index].map { $0.path != location.path || $0.offset != location.offset }
        ?? false
    }
    #expect(intact.count == entries.count - 3)
    #expect(reader.entries(at: Self.positions(entries)) == intact)
  }

  @Test("an entry larger than what is read at once comes back whole")
  func large() throws {
    let (disk, log) = try LogFixtures.log()
    let entries = [
      LogFixtures.entry(1, 2), LogFixtures.entry(1, 3, size: 5 << 20), LogFixtures.entry(1, 4),
    ]
    for entry in entries {
      try log.append([entry])
      try log.sync()
    }
    var reader = LogReader(disk)
    #expect(reader.entries(at: Self.positions(entries)) == entries)
    #expect(reader.entries(at: [LogFixtures.position(1, 3)]) == [entries[1]])
  }
}
