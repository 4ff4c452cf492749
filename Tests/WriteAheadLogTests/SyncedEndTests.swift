import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("The end of the log when it is idle or stops")
struct SyncedEndTests {
  private let end = LogFixtures.position(2, 3)
  private let disk: SimulatedDisk
  private let log: WriteAheadLog<SimulatedDisk>
  private let withoutLastWrite: [UInt8]

  init() throws {
    (disk, log) = try LogFixtures.log()
    try log.append([LogFixtures.entry(1, 2)])
    try log.sync()
    withoutLastWrite = disk.bytes("wal/1.log")
    try log.append([LogFixtures.entry(2, 3)])
    try log.sync()
  }

  private func corrupt(_ index: UInt64) throws {
    let body = try #require(try LogFixtures.bodyLocations(disk)[LogIndex(index)])
    disk.flip(body.path, bit: body.offset * 8)
  }

  /// Starts, stops cleanly, starts again and loses power, and returns what each start finds.
  private func restarts() throws -> [Recovery] {
    let first = try LogFixtures.open(disk)
    _ = try CleanShutdownRecord.take(from: disk)
    try first.log.recordSyncedEnd()
    let second = try LogFixtures.open(disk).recovery
    return [first.recovery, second, try LogFixtures.recover(disk.afterCrash(.nothing))]
  }

  private func stop(asEarlierRelease: Bool) throws {
    guard asEarlierRelease else { return try log.recordSyncedEnd() }
    try CleanShutdownRecord(
      incarnation: LogFixtures.identity.incarnation, logEnd: end, commit: end.index
    ).write(to: disk)
  }

  @Test("a corrupt last write is not torn, at any later start", arguments: [false, true])
  func corruptEnd(asEarlierRelease: Bool) throws {
    try stop(asEarlierRelease: asEarlierRelease)
    try corrupt(3)
    for recovery in try restarts() {
      #expect(recovery.faulty == [end] && recovery.possiblyTornFrom == LogIndex(4))
    }
  }

  @Test("a lost last write is reported until the log has caught up", arguments: [false, true])
  func lostEnd(asEarlierRelease: Bool) throws {
    try stop(asEarlierRelease: asEarlierRelease)
    disk.setBytes("wal/1.log", withoutLastWrite)
    for recovery in try restarts() { #expect(recovery.lostEnd == end) }
    #expect(try LogContents(disk).isLogCut)
    let log = try LogFixtures.open(disk).log
    try log.append([LogFixtures.entry(1, 2)])
    try log.sync()
    #expect(try LogFixtures.recover(disk).lostEnd == end)
    try log.append([LogFixtures.entry(2, 3)])
    try log.sync()
    #expect(try LogFixtures.recover(disk).lostEnd == nil && !LogContents(disk).isLogCut)
  }

  @Test("a stop does not vouch for a write that an earlier crash tore")
  func tornBefore() throws {
    try corrupt(3)
    for recovery in try restarts() { #expect(recovery.possiblyTornFrom == LogIndex(3)) }
  }

  @Test("a write after the stop can be torn", arguments: [3, 4] as [UInt64])
  func laterWrite(index: UInt64) throws {
    try log.recordSyncedEnd()
    let log = try LogFixtures.open(disk).log
    try log.append([LogFixtures.entry(3, index)])
    try log.sync()
    try corrupt(index)
    #expect(try LogFixtures.recover(disk).possiblyTornFrom == LogIndex(index))
  }

  @Test("a log that a leader has shortened has lost nothing", arguments: [false, true])
  func overwritten(bySnapshot: Bool) throws {
    try log.recordSyncedEnd()
    if bySnapshot {
      try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, 5)))
      #expect(try LogFixtures.recover(disk).lostEnd == nil)
      try log.reset(to: LogFixtures.snapshot(1, 5))
    } else {
      try log.append([LogFixtures.entry(1, 3)])
      try log.sync()
    }
    #expect(try LogFixtures.recover(disk.afterCrash(.nothing)).lostEnd == nil)
  }

  @Test("committed entries that a full disk never stored are not reported as lost")
  func committedButNotStored() throws {
    try log.recordSyncedEnd()
    let applied = LogFixtures.entry(2, 4).position
    try CleanShutdownRecord(
      incarnation: LogFixtures.identity.incarnation, logEnd: applied, commit: applied.index
    ).write(to: disk)
    #expect(try LogFixtures.recover(disk).lostEnd == nil)
  }

  @Test("entries that were not synced at the stop are not recorded")
  func unsynced() throws {
    try log.append([LogFixtures.entry(2, 4)])
    try log.recordSyncedEnd()
    try CleanShutdownRecord(
      incarnation: LogFixtures.identity.incarnation, logEnd: log.last, commit: end.index
    ).write(to: disk)
    #expect(try LogFixtures.recover(disk).lostEnd == nil)
  }

  @Test("an idle log records its end once, and its own thread does not wait for the disk")
  func idle() throws {
    let before = disk.trace.count
    let written = try #require(try log.writeSyncedEnd())
    #expect(!disk.trace[before...].contains { $0.hasPrefix("sync") })
    try written.sync(on: disk)
    let steps = disk.steps
    #expect(try log.writeSyncedEnd() == nil && disk.steps == steps)
    try corrupt(3)
    #expect(try LogFixtures.recover(disk.afterCrash(.nothing)).possiblyTornFrom == LogIndex(4))
  }

  @Test("a later record needs no space, and a crash in it leaves earlier writes vouched for")
  func crashInRecord() throws {
    try log.writeSyncedEnd()?.sync(on: disk)
    disk.capacity = disk.used
    try log.append([LogFixtures.entry(2, 4)])
    try log.sync()
    #expect(try log.writeSyncedEnd() != nil)
    for outcome in [.nothing, .everything, .torn(bytes: 1), .torn(bytes: 10)] as [CrashOutcome] {
      let recovery = try LogFixtures.recover(disk.afterCrash(outcome))
      #expect(recovery.lostEnd == nil && recovery.possiblyTornFrom ?? .zero >= LogIndex(4))
    }
  }

  @Test("a late sync does not bring back the record of entries that were overwritten")
  func lateSync() throws {
    let written = try #require(try log.writeSyncedEnd())
    try log.append([LogFixtures.entry(1, 3)])
    try log.sync()
    try? written.sync(on: disk)
    #expect(try LogFixtures.recover(disk.afterCrash(.everything)).lostEnd == nil)
  }

  @Test("a deleted record is written again, and an intact one is not")
  func deleted() throws {
    try log.recordSyncedEnd()
    #expect(try log.restoreSyncedEnd() == nil)
    try disk.remove("wal/synced")
    try log.restoreSyncedEnd()?.sync(on: disk)
    #expect(SyncedEndFile.read(disk.afterCrash(.nothing)) == end)
  }
}
