import Determinism
import RaftTypes
import SimulatedStorage

@testable import WriteAheadLog

/// A seeded random sequence of log operations, each recorded in an oracle.
struct RandomWorkload {
  private(set) var oracle = DurabilityOracle()
  private var random: SeededRandom
  private var term: UInt64 = 1
  private var snapshotIndex: UInt64 = 0

  init(seed: UInt64) { random = SeededRandom(seed: seed) }

  /// Formats `disk` and runs `steps` operations, or fewer if power fails.
  mutating func run(on disk: SimulatedDisk, steps: Int = 30) throws {
    try WriteAheadLog.format(
      disk, LogFixtures.identity, genesis: LogFixtures.genesis, LogFixtures.options)
    let log = try LogFixtures.open(disk).log
    for _ in 0..<steps { try step(log, disk) }
  }

  private mutating func step(_ log: WriteAheadLog<SimulatedDisk>, _ disk: SimulatedDisk) throws {
    switch random.below(16) {
    case 0...5: try append(log, from: log.last.index.number + 1)
    case 6: try replace(log)
    case 7...10:
      try log.sync()
      oracle.recordSync()
    case 11, 12: try saveHardState(log)
    case 13, 14: try snapshot(log, disk)
    default: try reset(log, disk)
    }
  }

  private mutating func append(
    _ log: WriteAheadLog<SimulatedDisk>, from first: UInt64
  ) throws {
    let count = 1 + random.below(5)
    let entries = (first..<first + count).map {
      LogFixtures.entry(term, $0, size: Int(random.below(random.chance(1, in: 8) ? 12_000 : 300)))
    }
    oracle.recordAppend(entries)
    try log.append(entries)
  }

  // Simulates a new leader overwriting uncommitted entries. Entries in a snapshot are committed.
  private mutating func replace(_ log: WriteAheadLog<SimulatedDisk>) throws {
    let last = log.last.index.number
    let lowest = max(snapshotIndex, 1) + 1
    guard last >= lowest else { return }
    term += 1
    try append(log, from: lowest + random.below(last - lowest + 1))
  }

  private mutating func saveHardState(_ log: WriteAheadLog<SimulatedDisk>) throws {
    term += 1
    let hardState = HardState(term: Term(term), vote: random.chance(1, in: 2) ? NodeID(2) : nil)
    oracle.willSave(hardState)
    try log.saveBallot(hardState)
    oracle.didSave()
  }

  private mutating func snapshot(
    _ log: WriteAheadLog<SimulatedDisk>, _ disk: SimulatedDisk
  ) throws {
    try log.sync()
    oracle.recordSync()
    guard log.last.index.number > snapshotIndex else { return }
    snapshotIndex = log.last.index.number
    let file = try LogFixtures.write(
      disk, LogFixtures.snapshot(log.last.term.number, snapshotIndex))
    oracle.recordSnapshot(LogIndex(snapshotIndex))
    try log.adopt(file)
    try log.compact(through: LogIndex(snapshotIndex))
    if random.chance(3, in: 4) { try log.runCleanupJobs(disk) }
  }

  // Installs a leader's snapshot that is beyond the end of this log.
  private mutating func reset(
    _ log: WriteAheadLog<SimulatedDisk>, _ disk: SimulatedDisk
  ) throws {
    term += 1
    let target = LogFixtures.snapshot(
      term, max(log.last.index.number, snapshotIndex) + random.below(9) + 1)
    oracle.willReset(to: target.position.index)
    let file = try LogFixtures.write(disk, target)
    oracle.recordSnapshot(target.position.index)
    try log.adopt(file)
    try log.reset(to: target)
    oracle.reset(to: target.position)
    snapshotIndex = target.position.index.number
  }
}
