import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Moving a data directory to a new epoch")
struct RecoveryEpochMigrationTests {
  static let cluster = ClusterID(0xC1, epoch: 2)
  static let identity = DiskIdentity(
    cluster: cluster, node: NodeID(1), incarnation: DiskIncarnation(0xD2))
  static let descriptor = SnapshotDescriptor(
    position: LogFixtures.position(3, 40), logTime: LogTime(milliseconds: 40),
    membership: Membership(voters: [
      Member(
        id: NodeID(1), incarnation: DiskIncarnation(0xD2), peerAddress: "a:1",
        clientAddress: "a:2")
    ]), cluster: cluster, stateHash: 7)

  static func format(_ files: some FileSystem) throws(LogError) {
    try WriteAheadLog.format(files, identity, from: descriptor, LogFixtures.options) {
      (writer) throws(LogError) in try writer.append([1, 2, 3])
    }
  }

  /// A directory of epoch 1 with entries 1 to 5.
  static func oldEpochDisk() throws -> SimulatedDisk {
    let (disk, log) = try LogFixtures.log()
    try log.append(LogFixtures.entries(1, 2...5))
    try log.sync()
    try log.saveBallot(HardState(term: Term(9), vote: NodeID(1)))
    return disk
  }

  static func change(_ disk: SimulatedDisk) throws {
    let change = RecoveryEpochMigration(disk, epoch: 2)
    try format(try change.prepare())
    try change.complete()
  }

  @Test("a directory formatted from a snapshot has an empty log that starts after it")
  func formatted() throws {
    let disk = LogFixtures.emptyDisk()
    try Self.format(disk)
    let (log, recovery) = try LogFixtures.open(disk)
    #expect(recovery.identity == Self.identity)
    #expect(recovery.snapshot?.descriptor == Self.descriptor)
    #expect(recovery.slots.isEmpty && recovery.notes.isEmpty)
    #expect(log.last == Self.descriptor.position)
    let next = LogFixtures.entry(4, 41)
    try log.append([next])
    try log.sync()
    #expect(try LogFixtures.recover(disk).slots == [.entry(next)])
  }

  @Test("whatever step a crash hits, the format can be repeated, twice over")
  func formatCrashes() throws {
    let intact = LogFixtures.emptyDisk()
    try Self.format(intact)
    for step in 1...intact.steps {
      for seed in [UInt64(step)] {
        let disk = LogFixtures.emptyDisk()
        disk.crashStep = step
        try? Self.format(disk)
        var random = SeededRandom(seed: seed)
        let second = disk.afterCrash(&random)
        second.crashStep = 1 + Int(random.below(UInt64(intact.steps)))
        try? Self.formatUnlessDone(second)
        let found = second.afterCrash(&random)
        try Self.formatUnlessDone(found)
        let recovery = try LogFixtures.recover(found)
        #expect(recovery.snapshot?.descriptor == Self.descriptor, "step \(step), seed \(seed)")
        #expect(recovery.slots.isEmpty, "step \(step), seed \(seed)")
      }
    }
  }

  private static func formatUnlessDone(_ disk: SimulatedDisk) throws {
    if case .unformatted = try WriteAheadLog.open(
      disk, LogFixtures.options, renewal: LogFixtures.renewal)
    {
      try format(disk)
    }
  }

  @Test("the new epoch starts and the old data is archived intact")
  func archivesOldData() throws {
    let disk = try Self.oldEpochDisk()
    let before = try LogFixtures.recover(disk)
    try Self.change(disk)
    #expect(try LogFixtures.recover(disk).identity == Self.identity)
    let archive = try Subdirectory(disk, "before-epoch-2")
    guard
      case .opened(_, let kept) = try WriteAheadLog.open(
        archive, LogFixtures.options, renewal: LogFixtures.renewal)
    else {
      Issue.record("the old data has no identity")
      return
    }
    #expect(kept == before)
    #expect(try RecoveryEpochMigration.found(on: disk) == nil)
  }

  @Test("a crash leaves the old epoch, the new one, or a directory that does not open")
  func changeCrashes() throws {
    let intact = try Self.oldEpochDisk()
    let before = try LogFixtures.recover(intact)
    let initialSteps = intact.steps
    try Self.change(intact)
    for step in initialSteps + 1...intact.steps {
      for seed in [UInt64(step)] {
        let disk = try Self.oldEpochDisk()
        disk.crashStep = step
        try? Self.change(disk)
        var random = SeededRandom(seed: seed)
        let found = disk.afterCrash(&random)
        try Self.check(found, before, "step \(step), seed \(seed)")
        // Crash again while resuming the change.
        let again = found.copy()
        again.crashStep = 1 + Int(random.below(12))
        try? Self.resumeChange(again)
        let last = again.afterCrash(&random)
        try Self.check(last, before, "step \(step) and then \(again.steps), seed \(seed)")
        try Self.resumeChange(last)
        #expect(try LogFixtures.recover(last).snapshot?.descriptor == Self.descriptor)
        let archive = try Subdirectory(last, "before-epoch-2")
        guard
          case .opened(_, let kept) = try WriteAheadLog.open(
            archive, LogFixtures.options, renewal: LogFixtures.renewal)
        else {
          Issue.record("the old data has no identity after step \(step)")
          continue
        }
        #expect(kept.slots == before.slots && kept.ballot == before.ballot)
      }
    }
  }

  /// Simulates an operator rerunning the recovery command.
  private static func resumeChange(_ disk: SimulatedDisk) throws {
    if let change = try RecoveryEpochMigration.found(on: disk) {
      #expect(try change.snapshot() == descriptor)
      try change.complete()
    } else if try LogContents(disk).identity.cluster.epoch == 1 {
      try change(disk)
    }
  }

  private static func check(
    _ disk: SimulatedDisk, _ before: Recovery, _ context: String
  ) throws {
    let stage = try RecoveryEpochMigration(disk, epoch: 2).stage()
    do throws(LogError) {
      guard
        case .opened(_, let found) = try WriteAheadLog.open(
          disk.copy(), LogFixtures.options, renewal: LogFixtures.renewal)
      else {
        #expect(stage == .interrupted, "\(context)")
        return
      }
      let isOld = found.identity == before.identity && found.slots == before.slots
      let isNew = found.identity == identity && found.snapshot?.descriptor == descriptor
      #expect(stage == .none ? isOld || isNew : isOld, "\(context): \(found)")
    } catch {
      guard case .damaged(let damage) = error else { throw error }
      #expect(damage.path == "identity" && stage == .interrupted, "\(context): \(error)")
    }
  }

  @Test("data that an earlier change put aside is not overwritten")
  func archiveIsKept() throws {
    let disk = try Self.oldEpochDisk()
    try Self.change(disk)
    #expect(throws: LogError.alreadyFormatted(found: ["before-epoch-2"])) {
      _ = try RecoveryEpochMigration(disk, epoch: 2).prepare()
    }
  }
}
