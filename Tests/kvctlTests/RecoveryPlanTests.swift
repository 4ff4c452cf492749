import Determinism
import RaftTypes
import Testing
import WriteAheadLog

@testable import ClusterAdmin
@testable import Epochs
@testable import kvctl

@Suite("Recovery planning from surviving disks")
struct RecoveryPlanTests {
  typealias Fixtures = RecoveryFixtures

  @Test("§5.4.1: the log that ends in the later term is kept, however short")
  func laterTerm() throws {
    let long = Fixtures.replica(1, [0, 1, 1, 1, 1, 1])
    let late = Fixtures.replica(2, [0, 1, 2])
    for copies in [[long, late], [late, long]] {
      let plan = try RecoveryPlan(copies)
      #expect(plan.copies[plan.best].node == NodeID(2))
      #expect(plan.kept == Fixtures.position(2, 3) && plan.entries.count == 3)
      #expect(plan.keptTime == LogTime(milliseconds: 3000))
    }
  }

  @Test("of logs in one term the longer is kept, of equal ones the one with fewer faults")
  func longer() throws {
    let plan = try RecoveryPlan([Fixtures.replica(1, [0, 1]), Fixtures.replica(2, [0, 1, 1])])
    #expect(plan.best == 1)
    let faulty = Fixtures.replica(1, [0, 1, 1], faulty: [2])
    #expect(try RecoveryPlan([faulty, Fixtures.replica(2, [0, 1, 1])]).best == 1)
  }

  @Test("a faulty slot is filled from a copy of the same position, and from no other")
  func fills() throws {
    let best = Fixtures.replica(1, [0, 1, 2, 2, 2], faulty: [2, 4])
    let intact = Fixtures.replica(2, [0, 1, 2, 2])
    let plan = try RecoveryPlan([best, intact])
    #expect(plan.firstLost == nil && plan.kept == Fixtures.position(2, 5))
    #expect(plan.entries == Fixtures.replica(1, [0, 1, 2, 2, 2]).entries)
    #expect(
      plan.repairs == [
        .init(position: Fixtures.position(1, 2), copy: 1),
        .init(position: Fixtures.position(2, 4), copy: 1),
      ])
    // An entry at index 4 with a different term cannot be used for the repair.
    let other = try RecoveryPlan([best, Fixtures.replica(2, [0, 1, 1, 1, 1])])
    #expect(other.firstLost == Fixtures.position(2, 4) && other.kept == Fixtures.position(2, 3))
  }

  @Test("an entry without an intact copy is lost with all later entries")
  func hole() throws {
    let plan = try RecoveryPlan([
      Fixtures.replica(1, [0, 1, 1, 1], faulty: [3]), Fixtures.replica(2, [0, 1]),
    ])
    #expect(plan.firstLost == Fixtures.position(1, 3) && plan.kept == Fixtures.position(1, 2))
    #expect(throws: CommandFailure.self) {
      try RecoveryPlan([Fixtures.replica(1, [0, 1], faulty: [1])])
    }
  }

  @Test("the state begins at the newest sound snapshot that the best log continues")
  func start() throws {
    let best = Fixtures.replica(
      1, [2, 2, 2], from: Fixtures.position(1, 3), faulty: [4, 5],
      snapshots: [Fixtures.snapshot(1, 3)])
    #expect(try RecoveryPlan([best]).firstLost == Fixtures.position(2, 4))
    // Another node's snapshot covers the corrupt entries up to its index.
    let helper = Fixtures.replica(
      2, [], from: Fixtures.position(2, 5), snapshots: [Fixtures.snapshot(2, 5)])
    let plan = try RecoveryPlan([best, helper])
    #expect(plan.start?.copy == 1 && plan.firstLost == nil && plan.kept == Fixtures.position(2, 6))
    #expect(plan.entries.map(\.position) == [Fixtures.position(2, 6)])
    // A snapshot from a diverged history does not cover them.
    let diverged = Fixtures.replica(
      2, [], from: Fixtures.position(1, 5), snapshots: [Fixtures.snapshot(1, 5)])
    #expect(try RecoveryPlan([best, diverged]).start?.copy == 0)
  }

  @Test("a snapshot without a log is enough to recover from")
  func snapshotAlone() throws {
    let plan = try RecoveryPlan([
      Fixtures.replica(1, [], from: Fixtures.position(4, 9), snapshots: [Fixtures.snapshot(4, 9)])
    ])
    #expect(plan.kept == Fixtures.position(4, 9) && plan.entries.isEmpty)
    #expect(
      plan.knownCommitted == LogIndex(9) && plan.membership == Fixtures.membership([1, 2, 3]))
  }

  @Test("a log without its base snapshot is rejected, naming the directory")
  func noStart() {
    let best = Fixtures.replica(1, [2, 2], from: Fixtures.position(1, 3))
    let failure = #expect(throws: CommandFailure.self) {
      try RecoveryPlan([best, Fixtures.replica(2, [0, 1])])
    }
    #expect(failure?.message.contains("n1 has the latest log") == true)
  }

  @Test("nothing acknowledged is at risk while every majority has a disk here")
  func risk() throws {
    let cases: [(voters: [UInt64], left: [UInt64], atRisk: Bool, quorum: Bool)] = [
      ([1], [1], false, true), ([1, 2], [1], false, false), ([1, 2, 3], [1], true, false),
      ([1, 2, 3], [1, 2], false, true), ([1, 2, 3, 4], [1], true, false),
      ([1, 2, 3, 4], [1, 2], false, false), ([1, 2, 3, 4], [1, 2, 3], false, true),
      ([1, 2, 3, 4, 5], [1, 2], true, false), ([1, 2, 3, 4, 5], [1, 2, 3], false, true),
    ]
    for (voters, left, atRisk, quorum) in cases {
      let plan = try RecoveryPlan(left.map { Fixtures.replica($0, [0, 1, 1], voters: voters) })
      #expect(plan.mayLoseAcknowledgedWrites == atRisk, "\(left) of \(voters)")
      #expect(plan.hasQuorum == quorum, "\(left) of \(voters)")
      #expect(plan.lostVoters.map(\.number) == voters.filter { !left.contains($0) })
    }
  }

  @Test("the risk agrees with trying every majority, for random memberships and survivors")
  func riskOracle() throws {
    var random = SeededRandom(seed: 11)
    for _ in 0..<300 {
      let voters = Array(1...(1 + random.below(6)))
      let left = voters.filter { _ in random.chance(1, in: 2) }
      guard !left.isEmpty else { continue }
      let plan = try RecoveryPlan(left.map { Fixtures.replica($0, [0, 1], voters: voters) })
      let masks: Range<UInt64> = 0..<1 << UInt64(voters.count)
      let subsets = masks.map { mask -> [UInt64] in
        voters.filter { id in (mask >> (id - 1)) & 1 == 1 }
      }
      let majorities = subsets.filter { $0.count > voters.count / 2 }
      let escapes = majorities.contains { majority in majority.allSatisfy { !left.contains($0) } }
      #expect(plan.mayLoseAcknowledgedWrites == escapes, "\(left) of \(voters)")
      let covered = majorities.contains { majority in majority.allSatisfy(left.contains) }
      #expect(plan.hasQuorum == covered, "\(left) of \(voters)")
    }
  }

  @Test("a change of membership that may not have been committed counts both ways")
  func uncommittedChange() throws {
    // Node 1 is the only voter in the new configuration, and one of three in the old.
    let change = Fixtures.membership([1])
    let open = Fixtures.replica(1, [0, 1, 1, 1], changes: [3: change])
    let plan = try RecoveryPlan([open])
    #expect(plan.membership == change && plan.configurations.count == 2)
    #expect(plan.hasQuorum && plan.mayLoseAcknowledgedWrites)
    // A snapshot taken after the change proves that it was committed.
    let proven = Fixtures.replica(
      1, [0, 1, 1, 1], snapshots: [Fixtures.snapshot(1, 4, [1])], changes: [3: change])
    let settled = try RecoveryPlan([proven])
    #expect(settled.configurations == [change] && !settled.mayLoseAcknowledgedWrites)
  }

  @Test("§6: under joint consensus, data is at risk if the incoming majority is lost")
  func joint() throws {
    let members = SortedMap((UInt64(1)...5).map { (NodeID($0), Fixtures.member($0)) })
    let joint = Membership(
      members: members, voters: [3, 4, 5].map { NodeID($0) },
      outgoing: [1, 2, 3].map { NodeID($0) })
    let snapshot = SnapshotFile(
      descriptor: SnapshotDescriptor(
        position: Fixtures.position(1, 4), logTime: .zero, membership: joint,
        cluster: Fixtures.cluster,
        stateHash: 0), path: "s", size: 1)
    func plan(_ ids: [UInt64]) throws -> RecoveryPlan {
      try RecoveryPlan(
        ids.map { Fixtures.replica($0, [], from: Fixtures.position(1, 4), snapshots: [snapshot]) })
    }
    #expect(try plan([1]).mayLoseAcknowledgedWrites)
    #expect(try plan([1, 2]).mayLoseAcknowledgedWrites, "the others may have finished the change")
    #expect(try !plan([3, 4]).mayLoseAcknowledgedWrites)
    #expect(try !plan([1, 2]).hasQuorum)
    #expect(try plan([1, 3, 4]).hasQuorum)
  }

  @Test("pitfall 3: a replaced disk or a truncated log does not count as a survivor")
  func untrustedDisks() throws {
    let two = { (second: SurvivingReplica) in
      try RecoveryPlan([Fixtures.replica(1, [0, 1, 1]), second])
    }
    #expect(try two(Fixtures.replica(2, [0, 1, 1])).hasQuorum)
    #expect(try !two(Fixtures.replica(2, [0, 1, 1], disk: 0xEE)).hasQuorum)
    #expect(try two(Fixtures.replica(2, [0, 1, 1], disk: 0xEE)).mayLoseAcknowledgedWrites)
    #expect(try two(Fixtures.replica(2, [0, 1], isTruncated: true)).mayLoseAcknowledgedWrites)
    // A node without its hard state cannot vote, but its log still has every entry it acknowledged.
    let withoutHardState = try two(Fixtures.replica(2, [0, 1, 1], hardState: nil))
    #expect(!withoutHardState.hasQuorum && !withoutHardState.mayLoseAcknowledgedWrites)
  }

  @Test("directories that do not belong together are refused, and the odd one is named")
  func mixed() {
    let one = Fixtures.replica(1, [0, 1])
    let wrong: [(SurvivingReplica, String)] = [
      (Fixtures.replica(2, [0, 1], cluster: ClusterID(7, epoch: 3)), "from only one cluster"),
      (
        Fixtures.replica(2, [0, 1], cluster: ClusterID(0xC1, epoch: 2)),
        "n2 is from an earlier recovery epoch"
      ),
      (
        Fixtures.replica(2, [0, 1], cluster: ClusterID(0xC1, epoch: 4)),
        "n1 is from an earlier recovery epoch"
      ),
      (Fixtures.replica(1, [0, 1, 1]), "both belong to node 1"),
    ]
    for (other, expectedMessage) in wrong {
      let failure = #expect(throws: CommandFailure.self) { try RecoveryPlan([one, other]) }
      #expect(failure?.message.contains(expectedMessage) == true, "\(failure?.message ?? "")")
    }
    #expect(throws: CommandFailure.self) { try RecoveryPlan([]) }
  }
}

extension SurvivingReplica {
  fileprivate var entries: [Entry] {
    contents.slots.compactMap { slot in
      if case .entry(let entry) = slot { entry } else { nil }
    }
  }
}
