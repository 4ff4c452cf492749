import Determinism
import RaftTypes
import Testing

@testable import RaftCore

/// A set-based reference model of members and voters, without joint configurations.
private struct MembershipModel: Equatable {
  var members: Set<UInt64>
  var voters: Set<UInt64>

  init(_ membership: Membership) {
    members = Set(membership.members.keys.map(\.number))
    voters = Set(membership.voters.map(\.number))
  }

  /// The immediate result of a change, or nil if the change is invalid.
  func after(_ change: MembershipChange) -> MembershipModel? {
    var next = self
    switch change {
    case .add(let member), .addLearner(let member):
      guard !members.contains(member.id.number) else { return nil }
      next.members.insert(member.id.number)
    case .promote(let id):
      guard members.contains(id.number), !voters.contains(id.number) else { return nil }
    case .demote(let id):
      guard voters.contains(id.number), voters.count > 1 else { return nil }
      next.voters.remove(id.number)
    case .remove(let id):
      guard members.contains(id.number), voters != [id.number] else { return nil }
      next.voters.remove(id.number)
      next.members.remove(id.number)
    case .replace(let id, let member):
      guard voters.contains(id.number), !members.contains(member.id.number) else { return nil }
      next.members.insert(member.id.number)
    case .move(let endpoints):
      guard endpoints.allSatisfy({ members.contains($0.id.number) }) else { return nil }
    }
    return next
  }
}

@Suite("D 4.3 Steps from one membership to the next")
struct MembershipStepTests {
  private static func change(_ random: inout SeededRandom) -> MembershipChange {
    let id = NodeID(1 + random.below(6))
    let member = RaftTestCluster.member(1 + random.below(6))
    switch random.below(7) {
    case 0: return .add(member)
    case 1: return .addLearner(member)
    case 2: return .promote(id)
    case 3: return .demote(id)
    case 4: return .remove(id)
    case 5:
      return .move([
        MemberEndpoints(id: id, peerAddress: "\(id)-moved:1", clientAddress: "\(id)-moved:2")
      ])
    case _: return .replace(id, with: member)
    }
  }

  /// Every subset of nodes 1 to 6 that is a quorum in `membership`.
  private static func quorums(of membership: Membership) -> [Set<UInt64>] {
    (0..<(1 << 6)).compactMap { bits in
      let set = Set((1...6).filter { bits & (1 << ($0 - 1)) != 0 }.map { UInt64($0) })
      let tally = Quorum.tally(in: membership) { set.contains($0.number) }
      return tally == .won ? set : nil
    }
  }

  private static func quorumsOverlap(_ one: Membership, _ other: Membership) -> Bool {
    let others = quorums(of: other)
    return quorums(of: one).allSatisfy { quorum in
      others.allSatisfy { !$0.isDisjoint(with: quorum) }
    }
  }

  @Test("every change matches the reference model, or is rejected without effect")
  func steps() {
    var random = SeededRandom(seed: 41)
    for _ in 0..<60 {
      var membership = Membership(voters: [1, 2, 3].map { RaftTestCluster.member($0) })
      for _ in 0..<20 {
        let change = Self.change(&random)
        let expected = MembershipModel(membership).after(change)
        let next = try? membership.applying(by: change)
        #expect((next == nil) == (expected == nil), "\(change) of \(membership)")
        guard let next else { continue }
        let settled = next.isJoint ? next.leavingJoint : next
        #expect(MembershipModel(settled) == expected, "\(change) of \(membership)")
        membership = settled
      }
    }
  }

  @Test("quorums of consecutive configurations always intersect")
  func consecutiveQuorumsOverlap() {
    var random = SeededRandom(seed: 42)
    for _ in 0..<12 {
      var membership = Membership(voters: [1, 2, 3].map { RaftTestCluster.member($0) })
      for _ in 0..<6 {
        var steps: [Membership] = []
        if let next = try? membership.applying(by: Self.change(&random)) { steps.append(next) }
        if let candidate = (steps.last ?? membership).pendingVoters.first,
          steps.last?.isJoint != true
        {
          steps.append((steps.last ?? membership).promoting(candidate.id))
        }
        for next in steps {
          #expect(Self.quorumsOverlap(membership, next))
          membership = next
        }
        guard membership.isJoint else { continue }
        #expect(Self.quorumsOverlap(membership, membership.leavingJoint))
        membership = membership.leavingJoint
      }
    }
  }

  @Test("a promotion adds a voter, and the replaced member leaves after joint consensus")
  func promotion() throws {
    let three = Membership(voters: [1, 2, 3].map { RaftTestCluster.member($0) })
    let replacing = try three.applying(by: .replace(n3, with: RaftTestCluster.member(4)))
    #expect(replacing.voters == three.voters)
    let joint = replacing.promoting(n4)
    #expect(joint.voters == [n1, n2, n4])
    #expect(joint.outgoing == [n1, n2, n3])
    #expect(joint.leavingJoint.members.keys == [n1, n2, n4])
    // If n3 was removed in the meantime, the promotion removes no member.
    let gone = try replacing.applying(by: .remove(n3)).leavingJoint
    #expect(gone.promoting(n4).leavingJoint.voters == [n1, n2, n4])
    // If n3 was demoted in the meantime, the promotion still removes it.
    let demoted = try replacing.applying(by: .demote(n3)).leavingJoint
    #expect(demoted.promoting(n4).leavingJoint.members.keys == [n1, n2, n4])
  }

  @Test("a voter with a new disk is demoted before the new incarnation is recorded")
  func renewal() throws {
    let three = Membership(voters: [1, 2, 3].map { RaftTestCluster.member($0) })
    let disk = DiskIncarnation(999)
    let joint = try #require(three.replacingDisk(n3, on: disk))
    #expect(joint.voters == [n1, n2])
    #expect(joint.members[n3]?.incarnation == RaftTestCluster.member(3).incarnation)
    let renewed = try #require(joint.leavingJoint.replacingDisk(n3, on: disk))
    #expect(renewed.learners == [n3])
    #expect(renewed.members[n3]?.incarnation == disk)
    #expect(renewed.pendingVoters.map(\.id) == [n3])
    #expect(renewed.replacingDisk(n3, on: disk) == nil)
    #expect(renewed.replacingDisk(n5, on: disk) == nil)
    #expect(Membership(voters: [RaftTestCluster.member(1)]).replacingDisk(n1, on: disk) == nil)
  }

  @Test("invalid changes are rejected with a reason")
  func rejections() {
    let one = Membership(voters: [RaftTestCluster.member(1)])
    let same = Member(
      id: n2, incarnation: DiskIncarnation(2), peerAddress: "p1", clientAddress: "c2")
    #expect(throws: MembershipRejection.lastVoter(n1)) { try one.applying(by: .remove(n1)) }
    #expect(throws: MembershipRejection.lastVoter(n1)) { try one.applying(by: .demote(n1)) }
    #expect(throws: MembershipRejection.alreadyVoter(n1)) { try one.applying(by: .promote(n1)) }
    #expect(throws: MembershipRejection.notMember(n2)) { try one.applying(by: .promote(n2)) }
    #expect(throws: MembershipRejection.addressTaken(by: n1)) { try one.applying(by: .add(same)) }
    #expect(throws: MembershipRejection.alreadyMember(n1)) {
      try one.applying(by: .add(RaftTestCluster.member(1)))
    }
    let full = Membership(
      members: SortedMap(
        (1...UInt64(Membership.maxMembers)).map { (NodeID($0), RaftTestCluster.member($0)) }),
      voters: [n1])
    #expect(throws: MembershipRejection.tooManyMembers) {
      try full.applying(by: .add(RaftTestCluster.member(99)))
    }
  }
}
