import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

/// Exercises every log operation in a fixed order, so that a power failure can be injected at each
/// step.
struct ScriptedWorkload {
  private(set) var oracle = DurabilityOracle()
  private let disk: SimulatedDisk

  init(on disk: SimulatedDisk) { self.disk = disk }

  /// Runs the script, throwing if the disk crashes.
  mutating func run() throws {
    try WriteAheadLog.format(
      disk, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
    var log = try LogFixtures.open(disk).log
    try vote(log, term: 1, for: NodeID(1))
    try append(log, LogFixtures.entries(1, 2...4))
    try append(log, [LogFixtures.entry(1, 5, size: 9000)])
    // Overwrite synced entries, then unsynced ones.
    try append(log, LogFixtures.entries(2, 4...6))
    oracle.recordAppend(LogFixtures.entries(2, 7...9))
    try log.append(LogFixtures.entries(2, 7...9))
    try append(log, LogFixtures.entries(3, 8...8))
    try vote(log, term: 4, for: nil)
    try vote(log, term: 4, for: NodeID(2))
    if let job = log.orderSpare() {
      try job.carryOut(on: disk)
      log.ended(job, isDone: true)
    }
    // Fill several segments, taking snapshots and compacting along the way.
    for index in UInt64(9)...36 {
      try append(log, [LogFixtures.entry(5, index, size: index % 5 == 0 ? 6000 : 100)])
      if index % 6 == 0 { try snapshot(log) }
    }
    log = try corruptAndRepair(log)
    try receive(log, LogFixtures.snapshot(6, 60))
    for first in stride(from: UInt64(61), to: 85, by: 2) {
      try append(log, LogFixtures.entries(6, first...first + 1, size: 500))
    }
    try append(log, LogFixtures.entries(7, 83...83))
    try vote(log, term: 7, for: NodeID(3))
    log = try LogFixtures.open(disk).log
    try append(log, LogFixtures.entries(8, 84...85))
    try snapshot(log)
  }

  private typealias Log = WriteAheadLog<SimulatedDisk>

  private mutating func append(_ log: Log, _ entries: [Entry]) throws {
    oracle.recordAppend(entries)
    try log.append(entries)
    try log.sync()
    oracle.recordSync()
  }

  private mutating func vote(_ log: Log, term: UInt64, for node: NodeID?) throws {
    let hardState = HardState(term: Term(term), vote: node)
    oracle.willSave(hardState)
    try log.saveBallot(hardState)
    oracle.didSave()
  }

  private mutating func snapshot(_ log: Log) throws {
    let end = log.last
    let file = try LogFixtures.write(disk, LogFixtures.snapshot(end.term.number, end.index.number))
    oracle.recordSnapshot(end.index)
    try log.adopt(file)
    try log.compact(through: end.index)
    try log.runCleanupJobs(disk)
  }

  /// Corrupts the last synced record, reopens the log, and repairs the entry.
  private mutating func corruptAndRepair(_ log: Log) throws -> Log {
    let victim = log.last
    var head: (path: String, offset: Int)?
    try LogInspection(disk).run { finding in
      if case .record(let record, _) = finding { head = (record.path, record.offset) }
    }
    let location = try #require(head)
    oracle.recordCorruption([victim])
    disk.flip(location.path, bit: (location.offset + 70) * 8)
    let (reopened, recovery) = try LogFixtures.open(disk)
    #expect(recovery.faulty == [victim])
    // Append after the corrupt slot before repairing it.
    try append(reopened, [LogFixtures.entry(5, victim.index.number + 1)])
    let body = LogFixtures.entry(
      victim.term.number, victim.index.number, size: victim.index.number % 5 == 0 ? 6000 : 100)
    try reopened.fill([body])
    try reopened.sync()
    oracle.recordRepair()
    return reopened
  }

  /// Receives a snapshot in chunks and resets the log to it.
  private mutating func receive(_ log: Log, _ target: SnapshotDescriptor) throws {
    let sender = LogFixtures.emptyDisk()
    try WriteAheadLog.format(sender, LogFixtures.identity, genesis: nil, LogFixtures.options)
    let raw = SnapshotFileTests.raw(20_000, compressible: false)
    let reader = try SnapshotReader(sender, path: LogFixtures.write(sender, target, raw: raw).path)
    var receiver = try SnapshotReceiver(disk, target, size: reader.size)
    while receiver.received < reader.size {
      let chunk = try reader.fileBytes(9000, at: receiver.received)
      try receiver.append(offset: receiver.received, chunk[...])
    }
    oracle.willReset(to: target.position.index)
    let file = try receiver.finish()
    oracle.recordSnapshot(target.position.index)
    try log.adopt(file)
    try log.reset(to: target)
    oracle.reset(to: target.position)
  }
}
