import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Recovery without a usable snapshot")
struct LostStateTests {
  private static let path = "snapshots/snapshot-12-5"
  private static let target = LogFixtures.snapshot(5, 12)

  /// Returns a disk whose log starts after a received snapshot, with no older one to fall back to.
  private func diskWithReceivedSnapshot() throws -> SimulatedDisk {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...6))
    try log.sync()
    try log.adopt(try LogFixtures.write(disk, Self.target, raw: [UInt8](repeating: 7, count: 9000)))
    try log.reset(to: Self.target)
    try log.append(LogFixtures.entries(5, 13...20))
    try log.sync()
    return disk
  }

  /// Corrupts the snapshot's first chunk.
  private func corruptSnapshot(_ disk: SimulatedDisk) {
    disk.flip(Self.path, bit: (SnapshotFileFormat.header(Self.target).count + 20) * 8)
  }

  private let lost = RecoveredState.lost(
    UnrestorableSnapshot(position: target.position, descriptor: target))

  @Test("pitfall 35: without a fallback the state is lost, but later entries are kept")
  func keepsTheLog() throws {
    let disk = try diskWithReceivedSnapshot()
    corruptSnapshot(disk)
    let (log, recovery) = try LogFixtures.open(disk)
    #expect(recovery.state == lost && recovery.snapshot == nil)
    #expect(recovery.damaged == [Self.target.position])
    #expect(recovery.entries == LogFixtures.entries(5, 13...20))
    #expect(recovery.notes.contains(.stateLost(at: Self.target.position)))
    // The log still accepts appends. The state stays lost until a peer supplies it.
    try log.append([LogFixtures.entry(6, 21)])
    try log.sync()
    let again = try LogFixtures.recover(disk)
    #expect(again.state == lost && again.entries.last == LogFixtures.entry(6, 21))
  }

  @Test("with both snapshots corrupt the state is lost, but the compacted log is kept")
  func ownSnapshot() throws {
    let (disk, log) = try LogFixtures.log()
    for index in UInt64(2)...60 {
      try log.append([LogFixtures.entry(1, index)])
      try log.sync()
      if index == 20 || index == 50 {
        try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, index)))
      }
    }
    try log.compact(through: LogIndex(50))
    try log.runCleanupJobs(disk)
    for path in ["snapshots/snapshot-50-1", "snapshots/snapshot-20-1"] {
      disk.flip(path, bit: (SnapshotFileFormat.header(LogFixtures.snapshot(1, 50)).count + 2) * 8)
    }
    let recovery = try LogFixtures.open(disk).recovery
    let descriptor = LogFixtures.snapshot(1, 50)
    #expect(
      recovery.state
        == .lost(UnrestorableSnapshot(position: descriptor.position, descriptor: descriptor)))
    #expect(recovery.damaged.map(\.index.number) == [50, 20])
    #expect(recovery.slots.first.map { $0.position.index <= LogIndex(20) } == true)
    #expect(recovery.entries.last == LogFixtures.entry(1, 60))
  }

  @Test("an older snapshot is no fallback if an entry needed for replay is corrupt")
  func corruptFallback() throws {
    let (disk, log) = try LogFixtures.log()
    for index in UInt64(2)...30 {
      try log.append([LogFixtures.entry(1, index)])
      try log.sync()
      if index == 10 || index == 20 {
        try log.adopt(try LogFixtures.write(disk, LogFixtures.snapshot(1, index)))
      }
    }
    let newest = LogFixtures.snapshot(1, 20)
    disk.flip("snapshots/snapshot-20-1", bit: (SnapshotFileFormat.header(newest).count + 2) * 8)
    let locations = try LogFixtures.bodyLocations(disk)
    // Only a corrupt entry between the two snapshots prevents the fallback.
    for (index, isLost) in [(UInt64(5), false), (15, true), (25, false)] {
      let damaged = disk.copy()
      let location = try #require(locations[LogIndex(index)])
      damaged.flip(location.path, bit: location.offset * 8)
      let recovery = try LogFixtures.recover(damaged)
      #expect(recovery.faulty == [LogFixtures.position(1, index)])
      if isLost {
        let lost = UnrestorableSnapshot(position: newest.position, descriptor: newest)
        #expect(recovery.state == .lost(lost))
      } else {
        #expect(recovery.snapshot?.descriptor == LogFixtures.snapshot(1, 10))
      }
    }
  }

  @Test("the descriptor outlives either copy of the header")
  func descriptor() throws {
    let disk = try diskWithReceivedSnapshot()
    corruptSnapshot(disk)
    let tail = disk.bytes(Self.path).count - 1
    for bit in [40, tail * 8] {
      let damaged = disk.copy()
      damaged.flip(Self.path, bit: bit)
      #expect(try LogFixtures.recover(damaged).state == lost)
    }
    disk.flip(Self.path, bit: 40)
    disk.flip(Self.path, bit: tail * 8)
    let state = RecoveredState.lost(
      UnrestorableSnapshot(position: Self.target.position, descriptor: nil))
    #expect(try LogFixtures.recover(disk).state == state)
  }

  @Test("a log that a damaged snapshot should have replaced is replaced, and the state is lost")
  func interruptedReset() throws {
    for target in [Self.target, LogFixtures.snapshot(5, 99)] {
      let (disk, log) = try LogFixtures.log()
      try log.append(LogFixtures.entries(1, 2...30))
      try log.sync()
      let file = try LogFixtures.write(disk, target)
      try log.adopt(file)
      disk.flip(file.path, bit: (SnapshotFileFormat.header(target).count + 20) * 8)
      let (again, recovery) = try LogFixtures.open(disk)
      #expect(
        recovery.state == .lost(UnrestorableSnapshot(position: target.position, descriptor: target))
      )
      #expect(recovery.slots.isEmpty && again.last == target.position)
      let later = try LogFixtures.recover(disk)
      #expect(later.state == recovery.state && later.slots.isEmpty)
    }
  }

  @Test("a hole between a lost snapshot and the log is refused")
  func hole() throws {
    let disk = try diskWithReceivedSnapshot()
    corruptSnapshot(disk)
    let older = disk.bytes(Self.path)
    try disk.remove(Self.path)
    disk.setBytes("snapshots/snapshot-9-5", older)
    let thrown = #expect(throws: LogError.self) { _ = try LogFixtures.open(disk) }
    guard case .damaged(let damage) = thrown else {
      Issue.record("\(String(describing: thrown))")
      return
    }
    #expect(damage.path == "wal" && damage.remedy == CorruptionReport.rejoin)
  }

  @Test("a snapshot that is received again ends the loss")
  func receivedAgain() throws {
    for target in [Self.target, LogFixtures.snapshot(5, 18), LogFixtures.snapshot(6, 40)] {
      let disk = try diskWithReceivedSnapshot()
      corruptSnapshot(disk)
      let log = try LogFixtures.open(disk).log
      try log.adopt(try LogFixtures.write(disk, target))
      if target.position.index > log.last.index { try log.reset(to: target) }
      let recovery = try LogFixtures.recover(disk)
      #expect(recovery.snapshot?.descriptor == target && recovery.damaged.isEmpty)
    }
  }

  @Test("a condemned snapshot is never restored, and still says what is committed")
  func condemned() throws {
    let disk = try diskWithReceivedSnapshot()
    try SnapshotReader.condemn(disk, from: LogIndex(12))
    let recovery = try LogFixtures.open(disk).recovery
    #expect(
      recovery.state
        == .lost(
          UnrestorableSnapshot(
            position: Self.target.position, descriptor: Self.target, isRepairable: false)))
    #expect(recovery.damaged.isEmpty && recovery.entries == LogFixtures.entries(5, 13...20))
    // A valid snapshot at the same position replaces the condemned one.
    let log = try LogFixtures.open(disk).log
    try log.adopt(try LogFixtures.write(disk, Self.target))
    let again = try LogFixtures.open(disk).recovery
    #expect(again.snapshot?.descriptor == Self.target)
    #expect(disk.names["snapshots/condemned-12-5"] == nil)
  }

  @Test("pitfall 52: a crash while a lost copy of the header is written anew loses nothing")
  func crashes() throws {
    let intact = try diskWithReceivedSnapshot()
    intact.flip(Self.path, bit: 40)
    let before = intact.steps
    _ = try LogFixtures.open(intact)
    for step in 1...(intact.steps - before) {
      for seed in UInt64(1)...20 {
        let disk = try diskWithReceivedSnapshot()
        disk.flip(Self.path, bit: 40)
        disk.crashStep = disk.steps + step
        _ = try? LogFixtures.open(disk)
        var random = SeededRandom(seed: seed)
        let found = disk.afterCrash(&random)
        let recovery = try LogFixtures.open(found).recovery
        #expect(recovery.snapshot?.descriptor == Self.target, "step \(step)")
        try SnapshotReader(found, path: Self.path).verify()
      }
    }
  }
}
