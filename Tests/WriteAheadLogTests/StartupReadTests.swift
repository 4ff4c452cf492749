import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Reads at startup")
struct StartupReadTests {
  private static let noReadTail = LogOptions(
    segmentSize: 8 * 4096, reserveSize: 4096, spareLimit: 2, readTail: 0)

  private func states(_ disk: SimulatedDisk) throws -> (Recovery, [[UInt8]]) {
    var states: [[UInt8]] = []
    let openResult = try WriteAheadLog.open(
      disk, LogFixtures.options, renewal: LogFixtures.renewal
    ) { reader throws(LogError) in
      var state: [UInt8] = []
      while let chunk = try reader.next() { state += chunk }
      states.append(state)
    }
    guard case .opened(_, let recovery) = openResult else {
      throw LogFixtures.UnformattedDiskError()
    }
    return (recovery, states)
  }

  private func disk(entries: UInt64, snapshots: [UInt64]) throws -> SimulatedDisk {
    let (disk, log) = try LogFixtures.log()
    for index in 2...entries {
      try log.append([LogFixtures.entry(1, index)])
      _ = try log.sync()
    }
    for index in snapshots {
      _ = try LogFixtures.write(disk, LogFixtures.snapshot(1, index), raw: [UInt8(index), 7])
    }
    return disk
  }

  @Test("only the newest snapshot is loaded")
  func newest() throws {
    let (recovery, states) = try states(disk(entries: 9, snapshots: [4, 6]))
    #expect(states == [[6, 7]])
    #expect(recovery.snapshot?.descriptor.position == LogFixtures.position(1, 6))
  }

  @Test("the previous snapshot is loaded when the newest is corrupt")
  func older() throws {
    let disk = try disk(entries: 9, snapshots: [4, 6])
    let path = SnapshotFileFormat.path(LogFixtures.position(1, 6))
    let size = disk.bytes(path).count
    for bit in stride(from: 0, to: size * 8, by: 8) where disk.bytes(path)[bit / 8] != 0 {
      let broken = disk.copy()
      broken.flip(path, bit: bit)
      let (recovery, states) = try states(broken)
      let expected: UInt8 = recovery.snapshot?.path == path ? 6 : 4
      #expect(states.last == [expected, 7])
    }
  }

  @Test("old entries covered by a snapshot are skipped; later ones are read")
  func skipsCoveredEntries() throws {
    let disk = try disk(entries: 40, snapshots: [30])
    let full = try LogFixtures.recover(disk)
    let recovery = try LogFixtures.open(disk.copy(), Self.noReadTail).recovery
    let first = try #require(recovery.slots.first?.position.index)
    #expect(first > LogIndex(2) && first <= LogIndex(30))
    #expect(recovery.slots == Array(full.slots.suffix(recovery.slots.count)))
    #expect(recovery.state == full.state && recovery.notes == full.notes)
    let log = try LogFixtures.open(disk.copy(), Self.noReadTail).log
    #expect(log.last == LogFixtures.position(1, 40))
  }

  @Test("a partly read log accepts appends and compacts the same segments")
  func continuesAppending() throws {
    let disk = try disk(entries: 40, snapshots: [20, 30])
    for options in [LogFixtures.options, Self.noReadTail] {
      let copy = disk.copy()
      let log = try LogFixtures.open(copy, options).log
      #expect(log.segments.map(\.sequence) == Array(1...UInt64(log.segments.count)))
      try log.append([LogFixtures.entry(1, 41)])
      _ = try log.sync()
      try log.compact(through: LogIndex(30))
      #expect(log.segments.first?.sequence == 4)
      let recovery = try LogFixtures.recover(copy)
      #expect(recovery.slots.last?.position == LogFixtures.position(1, 41))
    }
  }

  @Test("corruption in skipped entries is left for the scrubber to find")
  func corruptSkippedEntry() throws {
    let disk = try disk(entries: 40, snapshots: [30])
    let location = try #require(try LogFixtures.bodyLocations(disk)[LogIndex(3)])
    disk.flip(location.path, bit: location.offset * 8)
    let recovery = try LogFixtures.open(disk, Self.noReadTail).recovery
    #expect(recovery.faulty.isEmpty && recovery.notes.isEmpty)
    let corrupted = try LogScrubber(disk).rottenRecords(inSegment: 1).records
    #expect(corrupted.map(\.first.index) == [LogIndex(3)])
  }

  @Test("with a corrupt snapshot the covered entries are read and verified")
  func readsEntriesForFallback() throws {
    let disk = try disk(entries: 40, snapshots: [4, 30])
    let location = try #require(try LogFixtures.bodyLocations(disk)[LogIndex(9)])
    disk.flip(location.path, bit: location.offset * 8)
    let chunk = SnapshotFileFormat.header(LogFixtures.snapshot(1, 30)).count
    disk.flip(SnapshotFileFormat.path(LogFixtures.position(1, 30)), bit: chunk * 8)
    let recovery = try LogFixtures.open(disk, Self.noReadTail).recovery
    #expect(recovery.faulty.map(\.index) == [LogIndex(9)])
  }

  @Test("the whole log is read when a later record overwrites skipped entries")
  func conflict() throws {
    var fullReads = 0
    for end in UInt64(20)...32 {
      let (disk, log) = try LogFixtures.log()
      for index in 2...end {
        try log.append([LogFixtures.entry(1, index)])
        _ = try log.sync()
      }
      // A new leader overwrites every entry from index 3 on.
      for index in UInt64(3)...6 {
        try log.append([LogFixtures.entry(2, index)])
        _ = try log.sync()
      }
      _ = try LogFixtures.write(disk, LogFixtures.snapshot(2, 5))
      let full = try LogFixtures.recover(disk)
      let recovery = try LogFixtures.open(disk.copy(), Self.noReadTail).recovery
      #expect(recovery.slots == Array(full.slots.suffix(recovery.slots.count)))
      #expect(recovery.state == full.state)
      #expect(recovery.slots.last?.position == LogFixtures.position(2, 6))
      fullReads += recovery.slots.count == full.slots.count ? 1 : 0
    }
    #expect(fullReads > 0 && fullReads < 13)
  }
}
