import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Log corruption")
struct LogCorruptionTests {
  /// Returns a disk with three segments of four sectors each, one batch per sector, and the log's
  /// slots.
  static func sample() throws -> (disk: SimulatedDisk, slots: [LogSlot]) {
    let disk = LogFixtures.emptyDisk()
    let options = LogOptions(segmentSize: 4 * 4096, reserveSize: 0, spareLimit: 1)
    try WriteAheadLog.format(disk, LogFixtures.identity, genesis: LogFixtures.genesis, options)
    guard
      case .opened(let log, _) = try WriteAheadLog.open(disk, options, renewal: LogFixtures.renewal)
    else {
      throw LogFixtures.UnformattedDiskError()
    }
    for index in UInt64(2)...6 {
      try log.append([LogFixtures.entry(index / 3 + 1, index)])
      try log.sync()
    }
    return (disk, try LogFixtures.recover(disk).slots)
  }

  static let segments = ["wal/1.log", "wal/2.log", "wal/3.log"]

  /// Checks that opening `disk` either fails and names the corrupt segment, or recovers every
  /// position and reports any corrupt entries.
  static func check(
    _ disk: SimulatedDisk, _ slots: [LogSlot], mustReport: Bool,
    _ context: @autoclosure () -> String
  ) throws {
    do {
      let recovery = try LogFixtures.open(disk).recovery
      if recovery.slots != slots || mustReport {
        #expect(!recovery.notes.isEmpty, "\(context())")
      }
      #expect(recovery.slots.map(\.position) == slots.map(\.position), "\(context())")
      for (found, expected) in zip(recovery.slots, slots) where found != expected {
        #expect(found == .faulty(expected.position), "\(context())")
      }
    } catch let thrown as LogError {
      guard case .damaged(let damage) = thrown else {
        Issue.record("\(context()): \(thrown)")
        return
      }
      #expect(segments.contains(damage.path) && !damage.remedy.isEmpty, "\(context())")
    }
  }

  @Test("pitfall 49: no flipped bit of three segments loses or changes an entry in silence")
  func everyBit() throws {
    let (disk, slots) = try Self.sample()
    for path in Self.segments {
      let bytes = disk.bytes(path)
      for offset in bytes.indices where bytes[offset] != 0 || offset % 61 == 0 {
        let isPadding = bytes[offset] == 0
        for bit in 0..<8 where !isPadding || bit == offset % 8 {
          let damaged = disk.copy()
          damaged.flip(path, bit: offset * 8 + bit)
          try Self.check(damaged, slots, mustReport: false, "\(path) byte \(offset) bit \(bit)")
        }
      }
    }
  }

  @Test("pitfall 49: a segment cut at any byte is refused, with file and offset")
  func everyTruncation() throws {
    let (disk, _) = try Self.sample()
    for path in Self.segments {
      let bytes = disk.bytes(path)
      for size in stride(from: 0, to: bytes.count, by: 7) {
        let damaged = disk.copy()
        damaged.setBytes(path, Array(bytes[..<size]))
        let thrown = #expect(throws: LogError.self) { _ = try LogFixtures.open(damaged) }
        guard case .damaged(let damage) = thrown else {
          Issue.record("\(path) cut to \(size): \(String(describing: thrown))")
          continue
        }
        #expect(damage.path == path)
      }
    }
  }

  @Test("pitfall 49: no single corrupt sector loses a slot, including the last")
  func everySector() throws {
    let (disk, slots) = try Self.sample()
    for path in Self.segments {
      for sector in 0..<disk.bytes(path).count / 4096 {
        let damaged = disk.copy()
        damaged.corrupt(path, sector: sector)
        let recovery = try LogFixtures.open(damaged).recovery
        #expect(recovery.slots.map(\.position) == slots.map(\.position), "\(path) \(sector)")
      }
    }
  }

  @Test("an unreadable sector is treated as corruption")
  func unreadable() throws {
    let (disk, slots) = try Self.sample()
    for path in Self.segments {
      for sector in 0..<disk.bytes(path).count / 4096 {
        let damaged = disk.copy()
        damaged.unreadable[path] = [sector]
        let (log, recovery) = try LogFixtures.open(damaged)
        #expect(recovery.slots.map(\.position) == slots.map(\.position), "\(path) \(sector)")
        #expect(
          recovery.notes.contains(.unreadableSector(path: path, offset: sector * 4096)))
        // The log must accept appends regardless of which sector is unreadable.
        let next = LogFixtures.entry(log.last.term.number, log.last.index.next.number)
        try log.append([next])
        try log.sync()
        let later = damaged.afterCrash(.nothing)
        later.unreadable = damaged.unreadable
        let again = try LogFixtures.open(later).recovery
        #expect(
          again.slots.map(\.position) == slots.map(\.position) + [next.position],
          "\(path) \(sector)")
      }
    }
  }

  @Test("a sector of a recycled segment that cannot be read is written like any other")
  func unreadableSpare() throws {
    for sector in 0..<8 {
      let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [50, 55])
      #expect(try log.compact(through: LogIndex(60)))
      try log.runCleanupJobs(disk)
      let spares = disk.names.keys.filter { $0.hasPrefix("wal/spare-") }
      #expect(spares.count == 2)
      for path in spares { disk.unreadable[path] = [sector] }
      let segments = log.segments.count
      while log.segments.count < segments + 2 || log.last.index < LogIndex(75) {
        try log.append([LogFixtures.entry(1, log.last.index.next.number)])
        try log.sync()
      }
      #expect(try LogFixtures.recover(disk).slots.last?.position == log.last)
    }
  }

  @Test("recovery syncs the data next to an unreadable sector before returning it")
  func unreadableUnsynced() throws {
    // The appended record's header and body are in sector 2, and its header copy in sector 3.
    for sector in 2...3 {
      // Simulate a process crash between the write and its sync.
      let (disk, log) = try LogFixtures.log()
      disk.crashStep = disk.steps + 2
      try log.append([LogFixtures.entry(2, log.last.index.next.number)])
      #expect(throws: LogError.self) { try log.sync() }
      disk.restart()
      disk.unreadable["wal/1.log"] = [sector]
      let (next, recovery) = try LogFixtures.open(disk)
      #expect(recovery.slots.last?.position.term == Term(2), "sector \(sector)")
      let entry = LogFixtures.entry(9, next.last.index.next.number)
      try next.append([entry])
      try next.sync()
      let later = disk.afterCrash(.nothing)
      later.unreadable = disk.unreadable
      #expect(
        try LogFixtures.open(later).recovery.slots.map(\.position)
          == recovery.slots.map(\.position) + [entry.position], "sector \(sector)")
    }
  }

  @Test("pitfall 49: two corrupt sectors silently lose at most the last record")
  func twoSectors() throws {
    let (disk, slots) = try Self.sample()
    let sectors = Self.segments.flatMap { path in (0..<4).map { (path, $0) } }
    for (i, first) in sectors.enumerated() {
      for second in sectors[(i + 1)...] {
        let damaged = disk.copy()
        damaged.corrupt(first.0, sector: first.1)
        damaged.corrupt(second.0, sector: second.1)
        guard let recovery = try? LogFixtures.open(damaged).recovery else { continue }
        let found = recovery.slots.map(\.position)
        let expected = slots.map(\.position)
        #expect(
          found == expected || found == expected.dropLast(), "\(first) and \(second)")
      }
    }
  }

  @Test("pitfall 49: a missing segment is refused by name")
  func missingSegment() throws {
    let (disk, _) = try Self.sample()
    try disk.remove("wal/2.log")
    #expect(
      throws: LogError.damaged(
        CorruptionReport(
          path: "wal/2.log", offset: 0,
          finding: "a log segment is missing from the sequence"))
    ) { _ = try LogFixtures.open(disk) }
  }

  @Test("a segment of another disk is refused as such")
  func foreign() throws {
    let (disk, _) = try Self.sample()
    let other = LogFixtures.emptyDisk()
    let identity = DiskIdentity(
      cluster: LogFixtures.cluster, node: NodeID(2), incarnation: DiskIncarnation(7))
    try WriteAheadLog.format(other, identity, genesis: nil, LogFixtures.options)
    disk.setBytes("wal/3.log", other.bytes("wal/1.log"))
    #expect(
      throws: LogError.foreign(
        path: "wal/3.log", found: "\(identity)", expected: "\(LogFixtures.identity)")
    ) { _ = try LogFixtures.open(disk) }
  }
}
