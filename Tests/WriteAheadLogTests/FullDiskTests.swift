import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("A full disk")
struct FullDiskTests {
  private static let manySpares = LogOptions(
    segmentSize: 8 * 4096, reserveSize: 4096, spareLimit: 8)

  private func isFull(_ error: any Error) -> Bool {
    if case LogError.diskFull = error { return true }
    return false
  }

  @Test("the reserve file is incompressible, and a zero-filled one is replaced")
  func incompressible() throws {
    let (disk, log) = try LogFixtures.log()
    let reserve = disk.bytes("reserve")
    #expect(reserve.count == LogFixtures.options.reserveSize)
    #expect(LZ4.compressFrame(reserve[...]).count >= reserve.count)
    withExtendedLifetime(log) {}
    disk.setBytes("reserve", [UInt8](repeating: 0, count: reserve.count))
    _ = try LogFixtures.open(disk)
    #expect(disk.bytes("reserve") == reserve)
  }

  @Test("pitfall 51: wherever the disk fills, nothing is lost and writes go on when it has space")
  func everyOffset() throws {
    for extra in stride(from: 0, to: 100_000, by: 997) {
      let (disk, log) = try LogFixtures.log()
      disk.capacity = disk.used + extra
      var index: UInt64 = 2
      var rejected = false
      while !rejected, index < 60 {
        do {
          try log.append([LogFixtures.entry(1, index)])
          try log.sync()
          index += 1
        } catch {
          #expect(isFull(error))
          rejected = true
        }
      }
      #expect(rejected)
      #expect(log.last == LogFixtures.position(1, index - 1))
      let recovery = try LogFixtures.recover(disk)
      #expect(recovery.entries.count == Int(index) - 1 && recovery.faulty.isEmpty)
      disk.capacity = .max
      try log.append([LogFixtures.entry(1, index)])
      #expect(try log.sync() == LogFixtures.position(1, index))
      #expect(try LogFixtures.recover(disk).entries.count == Int(index))
    }
  }

  @Test("a full disk still stores the entries of an election, and then no others")
  func election() throws {
    let options = LogOptions(segmentSize: 64 * 4096, reserveSize: 4096)
    let disk = LogFixtures.emptyDisk()
    try WriteAheadLog.format(disk, LogFixtures.identity, genesis: LogFixtures.genesis, options)
    guard
      case .opened(let log, _) = try WriteAheadLog.open(disk, options, renewal: LogFixtures.renewal)
    else { throw LogError.alreadyFormatted(found: []) }
    disk.capacity = disk.used
    func append(in term: UInt64) throws {
      try log.append([LogFixtures.entry(term, log.last.index.number + 1, size: 3000)])
      try log.sync()
    }
    #expect(throws: LogError.self) { for _ in 0..<1000 { try append(in: 1) } }
    for term in UInt64(2)...3 {
      try log.saveBallot(HardState(term: Term(term), vote: nil))
      // An entry that was waiting for disk space precedes the new leader's first entry.
      try append(in: term - 1)
      try append(in: term)
      #expect(log.durable.term == Term(term))
      #expect(throws: LogError.self) { try append(in: term) }
    }
  }

  @Test("pitfall 51: a refused append leaves nothing of itself, however long it was")
  func allOrNothing() throws {
    let (disk, log) = try LogFixtures.log()
    disk.capacity = disk.used + 40_000
    let long = (UInt64(2)...30).map { LogFixtures.entry(1, $0, size: 9000) }
    #expect(throws: LogError.self) { try log.append(long) }
    #expect(log.last == LogFixtures.position(0, 1))
    try log.append([LogFixtures.entry(1, 2)])
    try log.sync()
    #expect(
      try LogFixtures.recover(disk).entries == [LogFixtures.genesis, LogFixtures.entry(1, 2)])
  }

  @Test("pitfall 51: the reserve is given back so that a snapshot and compaction can run")
  func reserve() throws {
    let options = LogOptions(segmentSize: 8 * 4096, reserveSize: 4 * 4096, spareLimit: 2)
    let disk = LogFixtures.emptyDisk()
    try WriteAheadLog.format(disk, LogFixtures.identity, genesis: LogFixtures.genesis, options)
    guard
      case .opened(let log, _) = try WriteAheadLog.open(disk, options, renewal: LogFixtures.renewal)
    else { return }
    // Size the disk so that the leftover space plus the reserve would fit one more segment.
    disk.capacity = disk.used + 4 * 8 * 4096 + 5 * 4096
    var index: UInt64 = 2
    func fill() throws {
      while true {
        try log.append([LogFixtures.entry(1, index)])
        try log.sync()
        index += 1
      }
    }
    #expect(throws: LogError.self) { try fill() }
    #expect(disk.names["reserve"] == nil)
    // Repeated appends must not consume the space freed from the reserve.
    for _ in 0..<5 { #expect(throws: LogError.self) { try fill() } }
    #expect(disk.capacity - disk.used >= options.reserveSize)
    for snapshotIndex in [index - 2, index - 1] {
      try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, snapshotIndex)))
    }
    #expect(try log.compact(through: LogIndex(index)))
    try log.runCleanupJobs(disk)
    #expect(disk.names["reserve"] != nil)
    try log.append([LogFixtures.entry(1, index)])
    try log.sync()
  }

  @Test("pitfall 51: spare segments are deleted to make space for a snapshot")
  func reclaimsSpares() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [50, 55], Self.manySpares)
    #expect(try log.compact(through: LogIndex(60)))
    try log.runCleanupJobs(disk)
    func spares() -> Int { disk.names.keys.filter { $0.hasPrefix("wal/spare-") }.count }
    let before = spares()
    #expect(before > 3)
    disk.capacity = disk.used
    let raw = SnapshotFileTests.raw(60_000, compressible: false)
    #expect(throws: LogError.self) {
      try LogFixtures.write(disk, LogFixtures.snapshot(1, 60), raw: raw)
    }
    #expect(spares() == before)
    log.makeRoom()
    try log.runCleanupJobs(disk)
    #expect(spares() == 1)
    #expect(disk.names["reserve"] != nil)
    try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, 60), raw: raw))
    log.makeRoom()
    #expect(try LogFixtures.recover(disk).snapshot?.descriptor == LogFixtures.snapshot(1, 60))
  }

  @Test("segments awaiting recycling are also deleted to make space for a snapshot")
  func reclaimsCompactedSegments() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [50, 55], Self.manySpares)
    #expect(try log.compact(through: LogIndex(60)))
    log.makeRoom()
    try log.runCleanupJobs(disk)
    #expect(disk.names.keys.filter { $0.hasPrefix("wal/spare-") }.count <= 1)
  }

  @Test("pitfall 51: startup on a full disk reclaims a log that ends before its snapshot")
  func restartBehindSnapshot() throws {
    let disk = try LogFixtures.formatted()
    let log = try LogFixtures.open(disk).log
    let capacity = disk.used + 10 * 8 * 4096
    disk.capacity = capacity
    var index: UInt64 = 2
    #expect(throws: LogError.self) {
      while true {
        try log.append([LogFixtures.entry(1, index)])
        try log.sync()
        index += 1
      }
    }
    disk.capacity = .max
    // The snapshot covers entries that were applied from memory but did not fit in the log.
    let ahead = LogFixtures.snapshot(1, index + 3)
    _ = try LogFixtures.write(disk, ahead)
    disk.capacity = disk.used
    for step in 1...40 {
      let crashed = disk.copy()
      crashed.capacity = disk.used
      crashed.crashStep = crashed.steps + step
      _ = try? LogFixtures.open(crashed)
      let found = crashed.afterCrash(.seeded(UInt64(step)))
      found.capacity = max(found.used, disk.used)
      #expect(try LogFixtures.open(found).recovery.snapshot?.descriptor == ahead, "step \(step)")
    }
    let (again, recovery) = try LogFixtures.open(disk)
    #expect(recovery.notes.contains(.logReplaced(by: ahead.position)))
    #expect(again.last == ahead.position)
    try again.append([LogFixtures.entry(1, index + 4)])
    #expect(try again.sync() == LogFixtures.position(1, index + 4))
    #expect(try LogFixtures.recover(disk).snapshot?.descriptor == ahead)
  }

  @Test("pitfall 51: a start on a full disk works and says that the reserve is missing")
  func restart() throws {
    let disk = try LogFixtures.formatted()
    disk.capacity = disk.used
    let (log, recovery) = try LogFixtures.open(disk)
    #expect(recovery.notes == [.reserveMissing])
    try log.append([LogFixtures.entry(1, 2)])
    try log.sync()
    try log.saveBallot(HardState(term: Term(3), vote: NodeID(1)))
  }

  @Test("a sync can be retried after ENOSPC inside a segment, including newer appends")
  func copyOnWrite() throws {
    let (disk, log) = try LogFixtures.log()
    try log.append([LogFixtures.entry(1, 2)])
    disk.faults[disk.steps + 1] = .noSpace(path: "wal/1.log")
    #expect(throws: LogError.diskFull(path: "wal/1.log")) { try log.sync() }
    #expect(log.durable == LogFixtures.position(0, 1))
    try log.append([LogFixtures.entry(1, 3)])
    #expect(try log.sync() == LogFixtures.position(1, 3))
    try log.append([LogFixtures.entry(1, 4)])
    try log.sync()
    #expect(
      try LogFixtures.recover(disk).entries == [LogFixtures.genesis] + LogFixtures.entries(1, 2...4)
    )
  }

  @Test("a snapshot that finds no room leaves nothing and can be tried again")
  func snapshot() throws {
    let disk = try LogFixtures.formatted()
    disk.capacity = disk.used + 1000
    let raw = SnapshotFileTests.raw(5000, compressible: false)
    #expect(throws: LogError.self) {
      try LogFixtures.write(disk, LogFixtures.snapshot(1, 5), raw: raw)
    }
    #expect(disk.names.keys.filter { $0.hasPrefix("snapshots/") } == [])
    disk.capacity = .max
    _ = try LogFixtures.write(disk, LogFixtures.snapshot(1, 5), raw: raw)
  }

  @Test("without a spare or the reserve, an append syncs nothing but its segments")
  func withoutSpare() throws {
    let disk = try LogFixtures.formatted()
    disk.capacity = disk.used
    let log = try LogFixtures.open(disk).log
    disk.capacity = .max
    let before = disk.trace.count
    try log.append([LogFixtures.entry(1, 2, size: 18_000)])
    #expect(disk.names["reserve"] != nil && disk.names["wal/spare-1.partial"] != nil)
    #expect(!disk.trace[before...].contains { $0.hasPrefix("sync") || $0.hasPrefix("write") })
    try log.append([LogFixtures.entry(1, 3, size: 18_000)])
    try log.sync()
    #expect(try LogFixtures.recover(disk.afterCrash(.nothing)).entries.count == 3)
    let job = try #require(log.orderSpare())
    try job.carryOut(on: disk)
    #expect(disk.bytes("reserve").contains { $0 != 0 })
  }

  @Test(
    "in a shortage that free bytes do not show, the reserve stays free for a snapshot",
    arguments: [SpaceShortage.inodes, .quota, .fileSize])
  func otherShortage(shortage: SpaceShortage) throws {
    let (disk, log) = try LogFixtures.log()
    let entry = LogFixtures.entry(1, 2, size: 18_000)
    disk.faults[disk.steps + 1] = .exhausted(shortage, path: "wal")
    let error = #expect(throws: LogError.self) { try log.append([entry]) }
    #expect(error?.shortage == shortage)
    #expect(log.orderSpare() == nil && disk.names["reserve"] == nil)
    try log.append([entry])
    #expect(try log.sync() == entry.position && disk.names["reserve"] != nil)
  }
}
