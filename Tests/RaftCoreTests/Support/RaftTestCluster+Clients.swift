import BinaryCodec
import Determinism
import RaftTypes

@testable import RaftCore

// Client and operator actions for tests.
extension RaftTestCluster {
  /// The leader with the highest term, or nil if there is none.
  var leader: NodeID? {
    ids.filter { isUp($0) && self[$0].isLeader }.max { self[$0].term < self[$1].term }
  }

  /// Runs until a leader has committed the first entry of its term.
  @discardableResult
  mutating func elect(
    atMost timeout: TimeSpan = .seconds(10), where predicate: (NodeID) -> Bool = { _ in true }
  ) throws -> NodeID {
    try run(atMost: timeout) { cluster in
      guard let leader = cluster.leader, predicate(leader) else { return false }
      return cluster.hasCommittedInTerm(leader)
    }
    guard let leader else { throw TestViolation("no leader") }
    return leader
  }

  func hasCommittedInTerm(_ id: NodeID) -> Bool {
    guard case .leader(let leadership) = self[id].role else { return false }
    return self[id].commit >= leadership.termStart
  }

  @discardableResult
  mutating func propose(_ text: String, at id: NodeID) throws -> RequestID {
    let requestID = requests.makeRequestID()
    let proposal = Proposal(ticket: requestID, payload: .command(Bytes(text.utf8)))
    try step(id, .propose([proposal], LogTime(milliseconds: now.nanoseconds / 1_000_000)))
    return requestID
  }

  @discardableResult
  mutating func propose(_ membership: Membership, at id: NodeID) throws -> RequestID {
    let requestID = requests.makeRequestID()
    try step(id, .propose([Proposal(ticket: requestID, payload: .membership(membership))], .zero))
    return requestID
  }

  @discardableResult
  mutating func change(_ change: MembershipChange, at id: NodeID) throws -> RequestID {
    let requestID = requests.makeRequestID()
    try step(id, .changeMembership(change, requestID))
    return requestID
  }

  /// Whether the leader's membership is committed and no change is pending. Learners without a
  /// server are ignored.
  var isSettled: Bool {
    guard let leader, let membership = self[leader].membership,
      let index = self[leader].configurations.effectiveIndex
    else { return false }
    return !membership.isJoint && membership.pendingVoters.isEmpty && index <= self[leader].commit
      && hasCommittedInTerm(leader) && self[leader].role.leadership?.pendingChange == nil
      && membership.members.allSatisfy { id, member in
        servers[id].map { $0.disk.incarnation == member.incarnation } ?? !membership.isVoter(id)
      }
  }

  @discardableResult
  mutating func read(at id: NodeID, byLease: Bool = false) throws -> RequestID {
    let requestID = requests.makeRequestID()
    requests.reads[requestID] = ClientRequestTracker.PendingRead(at: id, minIndex: oracle.end)
    try step(id, byLease ? .readByLease([requestID]) : .read([requestID]))
    return requestID
  }

  /// Cuts every link between different groups. Nodes in no group are isolated.
  mutating func partition(_ groups: [[NodeID]]) {
    heal()
    for a in ids {
      for b in ids where a != b && !groups.contains(where: { $0.contains(a) && $0.contains(b) }) {
        network.cut(a, b)
      }
    }
  }

  mutating func heal() { network.cutLinks = SortedMap() }

  /// Delivers the held messages that match `predicate`.
  mutating func deliverHeld(where predicate: (Envelope) -> Bool = { _ in true }) throws {
    let chosen = heldMessages.filter(predicate)
    heldMessages.removeAll(where: predicate)
    for envelope in chosen where isUp(envelope.to) { try step(envelope.to, .received(envelope)) }
  }

  mutating func deliver(_ message: Message, from: NodeID, to: NodeID, term: Term) throws {
    try step(to, .received(Envelope(from: from, to: to, term: term, message: message)))
  }

  /// Whether a command of this text was applied anywhere.
  func hasCommitted(_ text: String) -> Bool {
    (0...oracle.end.number).contains { index in
      oracle.entry(at: LogIndex(index))?.payload == .command(Bytes(text.utf8))
    }
  }

  /// Whether all `members` are running and have stored and applied the leader's entire log.
  func hasConverged(_ members: [NodeID]) -> Bool {
    guard let leader, hasCommittedInTerm(leader) else { return false }
    return members.allSatisfy { id in
      isUp(id) && servers[id]?.applied == oracle.end && self[id].log.last == self[leader].log.last
        && self[id].log.durable == self[id].log.last.index
    } && self[leader].log.last.index == oracle.end
  }
}
