import Determinism
import RaftTypes
import SimulatedStorage
import TestTraits
import Testing

@testable import WriteAheadLog

@Suite("Losing the hard state renews the disk's incarnation")
struct IncarnationRenewalTests {
  private static let entries = LogFixtures.entries(5, 2...6)
  private static let vote = HardState(term: Term(7), vote: NodeID(3))

  /// A disk with a log of term 5 and a vote in term 7.
  private func diskWithVote() throws -> SimulatedDisk {
    let (disk, log) = try LogFixtures.log()
    try log.append(Self.entries)
    try log.sync()
    try log.saveBallot(Self.vote)
    return disk
  }

  private func diskWithLostHardState() throws -> SimulatedDisk {
    let disk = try diskWithVote()
    disk.corrupt("ballot", sector: 0)
    disk.corrupt("ballot", sector: 1)
    return disk
  }

  @Test("pitfall 68: with both copies corrupt the disk gets a new incarnation and no vote")
  func bothCopies() throws {
    let disk = try diskWithLostHardState()
    let recovery = try LogFixtures.open(disk).recovery
    #expect(recovery.identity == LogFixtures.identity.renewed(LogFixtures.renewal))
    #expect(recovery.ballot == HardState(term: Term(5), vote: nil))
    #expect(
      recovery.notes == [
        .incarnationRenewed(from: LogFixtures.identity.incarnation, to: LogFixtures.renewal)
      ])
    #expect(recovery.entries == [LogFixtures.genesis] + Self.entries)
  }

  @Test("a missing hard state file counts as lost")
  func missingFile() throws {
    let disk = try diskWithVote()
    try disk.remove("ballot")
    let (log, recovery) = try LogFixtures.open(disk)
    #expect(recovery.identity.incarnation == LogFixtures.renewal && recovery.ballot.vote == nil)
    try log.saveBallot(Self.vote)
    #expect(try LogFixtures.recover(disk).ballot == Self.vote)
  }

  @Test("a renewed disk keeps its new incarnation, later votes and its log")
  func continuesAppending() throws {
    let disk = try diskWithLostHardState()
    let log = try LogFixtures.open(disk).log
    let vote = HardState(term: Term(8), vote: NodeID(2))
    try log.saveBallot(vote)
    // Append enough to create segments under the new incarnation.
    let more = LogFixtures.entries(8, 7...40, size: 3000)
    for entry in more {
      try log.append([entry])
      try log.sync()
    }
    let (_, again) = try LogFixtures.open(disk, renewal: DiskIncarnation(0xD3))
    #expect(again.identity == LogFixtures.identity.renewed(LogFixtures.renewal))
    #expect(again.ballot == vote && again.notes == [])
    #expect(again.entries == [LogFixtures.genesis] + Self.entries + more)
  }

  @Test("a second loss renews a second time")
  func twice() throws {
    let disk = try diskWithLostHardState()
    _ = try LogFixtures.open(disk)
    try disk.remove("ballot")
    let third = DiskIncarnation(0xD3)
    let recovery = try LogFixtures.open(disk, renewal: third).recovery
    #expect(recovery.identity == LogFixtures.identity.renewed(third))
    #expect(recovery.notes == [.incarnationRenewed(from: LogFixtures.renewal, to: third)])
    #expect(recovery.entries == [LogFixtures.genesis] + Self.entries)
  }

  @Test("pitfall 68: a hard state copy from an earlier incarnation is ignored")
  func staleCopy() throws {
    let disk = try diskWithVote()
    let old = disk.bytes("ballot")
    try disk.remove("ballot")
    let log = try LogFixtures.open(disk).log
    let vote = HardState(term: Term(8), vote: NodeID(2))
    try log.saveBallot(vote)
    let new = disk.bytes("ballot")
    for slot in 0..<2 {
      let mixed = disk.copy()
      let stale = slot * 4096..<slot * 4096 + 4096
      mixed.setBytes(
        "ballot", Array(new[..<stale.lowerBound] + old[stale] + new[stale.upperBound...]))
      #expect(try LogFixtures.recover(mixed).ballot == vote, "copy \(slot)")
    }
    disk.setBytes("ballot", old)
    let recovery = try LogFixtures.open(disk, renewal: DiskIncarnation(0xD3)).recovery
    #expect(recovery.identity.incarnation == DiskIncarnation(0xD3))
    #expect(recovery.ballot.vote == nil)
  }

  @Test(
    "pitfalls 52 and 68: no crash in a renewal gives an incarnation two hard states", .optimized)
  func crashes() throws {
    let intact = try diskWithLostHardState()
    _ = try LogFixtures.open(intact)
    let steps = intact.steps
    #expect(steps > 0)
    for step in 1...steps {
      for seed in UInt64(1)...40 {
        let disk = try diskWithLostHardState()
        disk.crashStep = disk.steps + step
        guard (try? LogFixtures.open(disk)) == nil else { continue }
        var random = SeededRandom(seed: seed)
        let found = disk.afterCrash(&random)
        let next = DiskIncarnation(0xD3)
        let recovery = try LogFixtures.open(found, renewal: next).recovery
        // The original incarnation must not return without its vote. The first renewal may be kept,
        // because no message was sent under it.
        #expect(
          [LogFixtures.renewal, next].contains(recovery.identity.incarnation), "step \(step)")
        #expect(recovery.ballot == HardState(term: Term(5), vote: nil), "step \(step)")
        #expect(recovery.entries == [LogFixtures.genesis] + Self.entries, "step \(step)")
        let again = try LogFixtures.open(found, renewal: DiskIncarnation(0xD4)).recovery
        #expect(again.identity == recovery.identity && again.notes == [], "step \(step)")
      }
    }
  }

  @Test("the new incarnation is durable before its hard state is written")
  func order() throws {
    let disk = try diskWithLostHardState()
    let before = disk.steps
    _ = try LogFixtures.open(disk)
    let trace = disk.trace[before...].filter { !$0.contains("wal/") }
    let identity = trace.lastIndex { $0.contains("identity") }
    let hardState = trace.firstIndex { $0.contains("ballot") }
    #expect(try #require(identity) < #require(hardState), "\(trace)")
    #expect(trace[trace.startIndex..<(hardState ?? 0)].last?.hasPrefix("sync") == true, "\(trace)")
  }

  @Test("a segment of another disk is refused after a renewal too")
  func foreign() throws {
    let disk = try diskWithLostHardState()
    _ = try LogFixtures.open(disk)
    let other = LogFixtures.emptyDisk()
    let identity = DiskIdentity(
      cluster: LogFixtures.cluster, node: NodeID(1), incarnation: LogFixtures.renewal)
    try WriteAheadLog.format(other, identity, genesis: LogFixtures.genesis, LogFixtures.options)
    disk.setBytes("wal/1.log", other.bytes("wal/1.log"))
    #expect(
      throws: LogError.foreign(
        path: "wal/1.log", found: "\(identity)",
        expected: "\(LogFixtures.identity.renewed(LogFixtures.renewal))")
    ) { _ = try LogFixtures.open(disk) }
  }

  @Test("inspection reports lost hard state as a problem and changes nothing")
  func inspection() throws {
    let disk = try diskWithLostHardState()
    let before = disk.steps
    var found: [LogInspectionResult] = []
    try LogInspection(disk).run { found.append($0) }
    #expect(found.contains(.ballot(nil, lostCopies: [0, 1])) && disk.steps == before)
    #expect(LogInspectionResult.ballot(nil, lostCopies: [0, 1]).isTrouble)
  }
}
