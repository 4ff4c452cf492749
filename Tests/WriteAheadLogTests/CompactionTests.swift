import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Snapshots, compaction, reset")
struct CompactionTests {
  private func segments(_ disk: SimulatedDisk) -> [UInt64] {
    disk.names.keys.compactMap { $0.hasPrefix("wal/") ? String($0.dropFirst(4)) : nil }
      .compactMap(OnDiskFormat.segmentSequence).sorted()
  }

  @Test("pitfall 34: the two snapshots of the highest index are kept, not of the greatest name")
  func retention() throws {
    let (disk, log) = try LogFixtures.log(to: 110, snapshotsAt: [9, 20, 100])
    #expect(log.snapshots.map(\.descriptor.position.index.number) == [100, 20])
    #expect(disk.names["snapshots/snapshot-9-1"] == nil)
    #expect(try LogFixtures.recover(disk).snapshot?.descriptor == LogFixtures.snapshot(1, 100))
    // Name order is misleading: as strings, "20" and "9" both sort after "100".
    disk.setBytes("snapshots/snapshot-9-70", disk.bytes("snapshots/snapshot-20-1"))
    let reopened = try LogFixtures.open(disk).log
    #expect(reopened.snapshots.map(\.descriptor.position.index.number) == [100, 20])
    #expect(disk.names["snapshots/snapshot-9-70"] == nil)
  }

  @Test("pitfall 33: a snapshot that is not newer than the newest changes nothing")
  func stale() throws {
    let (disk, log) = try LogFixtures.log(to: 30, snapshotsAt: [10, 20])
    let before = log.snapshots
    for descriptor in [LogFixtures.snapshot(1, 15), LogFixtures.snapshot(9, 20)] {
      #expect(try log.adopt(try LogFixtures.write(disk, descriptor)) == false)
    }
    try log.runCleanupJobs(disk)
    #expect(log.snapshots == before && log.last == LogFixtures.position(1, 30))
    #expect(try LogFixtures.recover(disk).slots.count == 30)
    #expect(disk.names.keys.filter { $0.hasPrefix("snapshots/") }.count == 2)
  }

  @Test("pitfall 35: the log that the older snapshot needs survives every compaction")
  func keepsForOlder() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [20, 50])
    #expect(try log.compact(through: LogIndex(60)))
    try log.runCleanupJobs(disk)
    let recovery = try LogFixtures.recover(disk)
    let first = try #require(recovery.slots.first?.position.index)
    #expect(first > LogIndex(1) && first <= LogIndex(21))
    #expect(recovery.slots.last?.position == LogFixtures.position(1, 60))
  }

  @Test("with one snapshot nothing is compacted: the log itself is the fallback")
  func oneSnapshot() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [50])
    #expect(try log.compact(through: LogIndex(60)) == false)
    #expect(try LogFixtures.recover(disk).slots.count == 60)
  }

  @Test("pitfall 35: with the newest snapshot damaged the older one and the log replace it")
  func fallback() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [20, 50])
    try log.compact(through: LogIndex(50))
    try log.runCleanupJobs(disk)
    disk.flip("snapshots/snapshot-50-1", bit: 900)
    let recovery = try LogFixtures.open(disk).recovery
    #expect(recovery.snapshot?.descriptor == LogFixtures.snapshot(1, 20))
    #expect(recovery.notes.contains(.fellBack(to: LogFixtures.position(1, 20))))
    let positions = recovery.slots.map(\.position)
    #expect(positions.contains(LogFixtures.position(1, 21)))
    #expect(positions.last == LogFixtures.position(1, 60))
  }

  @Test("compacted segments are removed one at a time, oldest first")
  func segmentCleanup() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [])
    for index in [40, 50, 55] as [UInt64] {
      try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, index)))
    }
    let before = segments(disk)
    let steps = disk.steps
    #expect(try log.compact(through: LogIndex(60)))
    #expect(disk.steps == steps)
    var remaining = before
    while let job = log.nextCleanupJob() {
      // Only one job runs at a time, so a crash leaves no gap in the segment sequence.
      #expect(log.nextCleanupJob() == nil)
      // A failed job changes nothing and is issued again.
      log.ended(job, isDone: false)
      let again = try #require(log.nextCleanupJob())
      try again.carryOut(on: disk)
      log.ended(again, isDone: true)
      let now = segments(disk)
      #expect(now == remaining || now == Array(remaining.dropFirst()))
      remaining = now
      #expect(try LogFixtures.recover(disk).slots.last?.position == LogFixtures.position(1, 60))
    }
    #expect(remaining.count < before.count && disk.names["snapshots/snapshot-40-1"] == nil)
  }

  @Test("a partial removal can be retried, and startup deletes its leftovers")
  func halfRemoved() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [])
    for index in [40, 50, 55] as [UInt64] {
      try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, index)))
    }
    let old = "snapshots/snapshot-40-1"
    try disk.rename(old, to: old + ".partial")
    let job = SpareSegmentJob(action: .remove(path: old), number: 0, size: 0)
    try job.carryOut(on: disk)
    #expect(disk.names[old] == nil && disk.names[old + ".partial"] == nil)
    let next = "snapshots/snapshot-50-1"
    try disk.rename(next, to: next + ".partial")
    _ = try LogFixtures.open(disk)
    #expect(disk.names[next + ".partial"] == nil)
  }

  @Test("after a failed directory sync a file is removed without being truncated")
  func failedDirectorySync() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [40, 50, 55])
    #expect(try log.compact(through: LogIndex(60)))
    let oldest = try #require(segments(disk).first)
    let path = OnDiskFormat.segmentPath(oldest)
    let job = SpareSegmentJob(action: .remove(path: path), number: 0, size: 0)
    disk.faults[disk.steps + 2] = .io(path: "wal", operation: "fsync of the directory", code: 5)
    #expect(throws: FileSystemError.self) { try job.carryOut(on: disk) }
    #expect(disk.names[path] == nil)
    try job.carryOut(on: disk)
    let found = disk.afterCrash(.nothing)
    #expect(found.names[path] != nil)
    #expect(try LogFixtures.recover(found).slots.last?.position == LogFixtures.position(1, 60))
  }

  @Test("a file is removed even if incremental truncation fails")
  func failedTruncation() throws {
    let (disk, _) = try LogFixtures.log(to: 60, snapshotsAt: [])
    _ = try LogFixtures.write(disk, LogFixtures.snapshot(1, 40))
    let path = "snapshots/snapshot-40-1"
    // On a copy-on-write file system, truncation can need free space.
    disk.faults[disk.steps + 3] = .noSpace(path: path)
    try SpareSegmentJob(action: .remove(path: path), number: 0, size: 0).carryOut(on: disk)
    #expect(disk.trace.contains { $0.hasPrefix("truncate \(path)") })
    #expect(disk.names[path] == nil && disk.names[path + ".partial"] == nil)
  }

  @Test("a failed attempt to recycle a segment can be retried")
  func recycledAgain() throws {
    let (disk, log) = try LogFixtures.log(to: 60, snapshotsAt: [40, 50, 55])
    let before = segments(disk)
    #expect(try log.compact(through: LogIndex(60)))
    let job = try #require(log.nextCleanupJob())
    disk.faults[disk.steps + 2] = .io(path: "wal", operation: "fsync of the directory", code: 5)
    #expect(throws: FileSystemError.self) { try job.carryOut(on: disk) }
    log.ended(job, isDone: false)
    #expect(segments(disk) == before)
    try log.runCleanupJobs(disk)
    #expect(segments(disk).count < before.count)
    #expect(try LogFixtures.recover(disk).slots.last?.position == LogFixtures.position(1, 60))
  }

  @Test("recycled segments are used again, and their old records never read as new ones")
  func recycling() throws {
    let (disk, log) = try LogFixtures.log()
    var term: UInt64 = 1
    for index in UInt64(2)...400 {
      if index % 37 == 0 { term += 1 }
      try log.append([LogFixtures.entry(term, index)])
      try log.sync()
      if index % 20 == 0 {
        try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(term, index)))
        try log.compact(through: LogIndex(index))
        try log.runCleanupJobs(disk)
      }
      let recovery = try LogFixtures.recover(disk)
      #expect(recovery.slots.last == .entry(LogFixtures.entry(term, index)))
      #expect(recovery.faulty.isEmpty)
    }
    #expect(disk.names.keys.filter { $0.hasPrefix("wal/") }.count < 14)
  }

  @Test("pitfall 32: a reset discards a log that contradicts the snapshot, for good")
  func reset() throws {
    let (disk, log) = try LogFixtures.log(to: 30, snapshotsAt: [])
    let target = LogFixtures.snapshot(5, 12)
    try log.adopt(try LogFixtures.write(disk, target))
    try log.reset(to: target)
    try log.runCleanupJobs(disk)
    #expect(log.last == target.position && segments(disk).count == 1)
    let recovery = try LogFixtures.recover(disk)
    #expect(recovery.slots.isEmpty && recovery.snapshot?.descriptor == target)
    try log.append([LogFixtures.entry(5, 13)])
    try log.sync()
    #expect(try LogFixtures.recover(disk).slots == [.entry(LogFixtures.entry(5, 13))])
  }

  @Test("pitfall 32: a crash between snapshot and reset ends in the reset")
  func interruptedReset() throws {
    for target in [LogFixtures.snapshot(5, 12), LogFixtures.snapshot(5, 99)] {
      let (disk, log) = try LogFixtures.log(to: 30, snapshotsAt: [])
      try log.adopt(try LogFixtures.write(disk, target))
      let (again, recovery) = try LogFixtures.open(disk)
      #expect(recovery.notes == [.logReplaced(by: target.position)])
      #expect(recovery.slots.isEmpty && again.last == target.position)
      #expect(try LogFixtures.recover(disk).notes.isEmpty)
    }
  }

  @Test("pitfall 36: a reset to a snapshot that a newer one overtook is replaced by the newer one")
  func overtakenReset() throws {
    let (disk, log) = try LogFixtures.log(to: 30, snapshotsAt: [])
    let (older, newer) = (LogFixtures.snapshot(5, 40), LogFixtures.snapshot(5, 60))
    try log.adopt(try LogFixtures.write(disk, older))
    try log.adopt(try LogFixtures.write(disk, newer))
    try log.reset(to: older)
    try log.append(LogFixtures.entries(5, 41...43))
    #expect(try log.sync() == LogFixtures.position(5, 43))
    let recovery = try LogFixtures.recover(disk)
    #expect(recovery.snapshot?.descriptor == newer && recovery.slots.isEmpty)
    try log.reset(to: newer)
    #expect(try LogFixtures.recover(disk).notes.isEmpty)
  }

  @Test("a local snapshot keeps the entries before and after it")
  func ownSnapshot() throws {
    let (disk, _) = try LogFixtures.log(to: 30, snapshotsAt: [20])
    let recovery = try LogFixtures.recover(disk)
    #expect(recovery.slots.count == 30 && recovery.snapshot != nil && recovery.notes.isEmpty)
  }

  @Test("pitfall 38: after a reset the log continues with no tail at all")
  func noTail() throws {
    let (disk, log) = try LogFixtures.log()
    let target = LogFixtures.snapshot(3, 40)
    try log.adopt(try LogFixtures.write(disk, target))
    try log.reset(to: target)
    let (again, recovery) = try LogFixtures.open(disk)
    #expect(recovery.slots.isEmpty && again.last == target.position)
    try again.append(LogFixtures.entries(3, 41...43))
    #expect(try again.sync() == LogFixtures.position(3, 43))
    #expect(try LogFixtures.recover(disk).slots.map(\.position.index.number) == [41, 42, 43])
  }
}
