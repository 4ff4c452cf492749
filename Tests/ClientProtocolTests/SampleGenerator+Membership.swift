import ClientProtocol
import Determinism
import RaftTypes

extension SampleGenerator {
  mutating func member(_ id: NodeID) -> Member {
    let plannedRoles: [PlannedMemberRole] = [
      .none, .trial(replacing: nil), .trial(replacing: node()), .promotion, .leaving,
    ]
    return Member(
      id: id, incarnation: DiskIncarnation(number()), peerAddress: text(), clientAddress: text(),
      prospect: pick(plannedRoles))
  }

  mutating func change() -> MembershipChange {
    let member = member(node())
    return pick([
      .add(member), .addLearner(member), .promote(node()), .demote(node()), .remove(node()),
      .replace(node(), with: member), .move([member.place, self.member(node()).place]),
    ])
  }

  /// Returns a membership of up to six nodes, which is a joint configuration half of the time.
  mutating func membership() -> Membership {
    let ids = SortedMap((0...random.below(6)).map { _ in (node(), true) }).keys
    let members = ids.map { (id) in (id, member(id)) }
    func randomSubset(_ samples: inout SampleGenerator) -> [NodeID] {
      let some = ids.filter { _ in samples.flag() }
      return some.isEmpty ? [ids[0]] : some
    }
    return Membership(
      members: SortedMap(members), voters: randomSubset(&self),
      outgoing: maybe { randomSubset(&$0) })
  }

  mutating func view() -> MembershipView {
    let membership = membership()
    return MembershipView(
      membership: membership, index: LogIndex(number()), isCommitted: flag(),
      leader: maybe { $0.node() }, last: LogIndex(number()),
      matches: SortedMap(membership.members.keys.map { ($0, LogIndex(number())) }))
  }
}
