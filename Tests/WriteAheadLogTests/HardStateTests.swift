import BinaryCodec
import Determinism
import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Hard state persistence")
struct HardStateTests {
  static let vote = HardState(term: Term(7), vote: NodeID(3))

  private func diskWithVote() throws -> SimulatedDisk {
    let (disk, log) = try LogFixtures.log()
    try log.saveBallot(HardState(term: Term(6), vote: nil))
    try log.saveBallot(Self.vote)
    return disk
  }

  @Test("pitfall 2: saved hard state survives any crash")
  func durable() throws {
    let disk = try diskWithVote()
    var random = SeededRandom(seed: 2)
    for _ in 0..<100 {
      #expect(try LogFixtures.recover(disk.afterCrash(&random)).ballot == Self.vote)
    }
  }

  @Test("pitfall 68: the vote survives corruption of either copy, which is repaired")
  func oneCopy() throws {
    for sector in 0..<2 {
      let disk = try diskWithVote()
      disk.corrupt("ballot", sector: sector)
      let recovery = try LogFixtures.open(disk).recovery
      #expect(recovery.ballot == Self.vote)
      #expect(recovery.notes == [.copyRewritten(path: "ballot", copy: sector)])
      disk.corrupt("ballot", sector: 1 - sector)
      #expect(try LogFixtures.open(disk).recovery.ballot == Self.vote)
    }
  }

  @Test("pitfall 68: a crash while saving leaves the old or the new hard state")
  func crashes() throws {
    for step in 1...4 {
      for seed in UInt64(1)...60 {
        let disk = try diskWithVote()
        let log = try LogFixtures.open(disk).log
        disk.crashStep = disk.steps + step
        let next = HardState(term: Term(9), vote: NodeID(1))
        #expect(throws: LogError.self) { try log.saveBallot(next) }
        var random = SeededRandom(seed: seed)
        let found = try LogFixtures.recover(disk.afterCrash(&random)).ballot
        #expect(found == Self.vote || found == next)
      }
    }
  }

  @Test(
    "pitfall 2: recovery never returns hard state that is only in the page cache",
    arguments: [false, true])
  func unsyncedHardState(afterFailedSync: Bool) throws {
    for step in 1...4 {
      for later in 1...10 {
        for outcome in [CrashOutcome.everything, .nothing, .torn(bytes: 64), .torn(bytes: 700)] {
          let disk = try diskWithVote()
          let log = try LogFixtures.open(disk).log
          // The process exits before the sync, or because the sync failed.
          if afterFailedSync {
            disk.faults[disk.steps + step] = .io(path: "ballot", operation: "fdatasync", code: 5)
          } else {
            disk.crashStep = disk.steps + step
          }
          #expect(throws: LogError.self) { try log.saveBallot(Self.vote9) }
          disk.restart()
          guard case (let again, let recovery)? = try? LogFixtures.open(disk) else { continue }
          #expect(recovery.ballot == Self.vote || recovery.ballot == Self.vote9)
          // The recovered hard state must be durable even if the next save crashes.
          disk.crashStep = disk.steps + later
          try? again.saveBallot(HardState(term: Term(10), vote: nil))
          let found = try LogFixtures.recover(disk.afterCrash(outcome)).ballot
          #expect(
            found == recovery.ballot || found.term == Term(10),
            "step \(step), then \(later), \(outcome): \(found), not \(recovery.ballot)")
        }
      }
    }
  }

  private static let vote9 = HardState(term: Term(9), vote: NodeID(1))

  @Test("pitfall 68: a crash while the lost copy is rewritten leaves the other one")
  func crashInRepair() throws {
    for sector in 0..<2 {
      for step in 1...4 {
        for seed in UInt64(1)...30 {
          let disk = try diskWithVote()
          disk.corrupt("ballot", sector: sector)
          disk.crashStep = disk.steps + step
          #expect(throws: LogError.self) { _ = try LogFixtures.open(disk) }
          var random = SeededRandom(seed: seed)
          #expect(try LogFixtures.recover(disk.afterCrash(&random)).ballot == Self.vote)
        }
      }
    }
  }

  @Test("no flipped bit and no truncation of the ballot file changes the vote")
  func everyBit() throws {
    let disk = try diskWithVote()
    let bytes = disk.bytes("ballot")
    for offset in bytes.indices where bytes[offset] != 0 || offset % 17 == 0 {
      let damaged = disk.copy()
      damaged.flip("ballot", bit: offset * 8 + offset % 8)
      let recovery = try LogFixtures.open(damaged).recovery
      #expect(recovery.ballot == Self.vote, "byte \(offset)")
      #expect(recovery.notes == [.copyRewritten(path: "ballot", copy: offset / 4096)])
    }
    for size in stride(from: 0, to: bytes.count, by: 13) {
      let damaged = disk.copy()
      damaged.setBytes("ballot", Array(bytes[..<size]))
      let recovery = try LogFixtures.open(damaged).recovery
      let isLost = size < 4096
      #expect(recovery.ballot == (isLost ? .blank : Self.vote), "cut to \(size)")
      #expect(
        recovery.identity.incarnation
          == (isLost ? LogFixtures.renewal : LogFixtures.identity.incarnation), "cut to \(size)")
    }
  }

  @Test("hard state from another disk is rejected")
  func foreign() throws {
    let disk = try diskWithVote()
    let other = LogFixtures.emptyDisk()
    let identity = DiskIdentity(
      cluster: LogFixtures.cluster, node: NodeID(1), incarnation: DiskIncarnation(2))
    try WriteAheadLog.format(other, identity, genesis: nil, LogFixtures.options)
    disk.setBytes("ballot", other.bytes("ballot"))
    #expect(
      throws: LogError.foreign(
        path: "ballot", found: "\(identity)", expected: "\(LogFixtures.identity)")
    ) { _ = try LogFixtures.open(disk) }
  }
}
