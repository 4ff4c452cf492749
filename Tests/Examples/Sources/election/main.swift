import Determinism
import RaftCore
import RaftTypes

// Three members in one process: a network that delivers at once, disks that never fail, and a clock
// that moves when nothing else does.
let members = (1...3).map { number in
  Member(
    id: NodeID(number), incarnation: DiskIncarnation(number), peerAddress: "", clientAddress: "")
}
let genesis = Entry(
  position: LogPosition(term: .zero, index: LogIndex(1)), logTime: .zero,
  payload: .genesis(ClusterID(1, epoch: 1), Membership(voters: members)))

var now = Instant(nanoseconds: 0)
var nodes = members.map { member in
  RaftNode(
    id: member.id, settings: .lan,
    recovered: RecoveredRaftState(
      ballot: .blank, incarnation: member.incarnation, snapshot: nil, base: .origin,
      slots: [.entry(genesis)]),
    seed: member.id.number, at: now)
}

var waiting: [(node: Int, input: Input)] = []
var isProposed = false
var applied = 0
while applied < nodes.count {
  if let leader = nodes.firstIndex(where: \.isLeader), !isProposed {
    print("\(nodes[leader].id) leads \(nodes[leader].term) after \(now.nanoseconds / 1_000_000) ms")
    let hello = Proposal(ticket: 1, payload: .command(Array("hello".utf8)[...]))
    waiting.append((leader, .propose([hello], LogTime(milliseconds: 0))))
    isProposed = true
  }
  if waiting.isEmpty {
    now = nodes.map(\.nextDeadline).min() ?? now
    waiting = nodes.indices.map { ($0, .timePassed) }
  }
  let (node, input) = waiting.removeFirst()
  let effects = nodes[node].step(input, at: now)

  // A real disk writes and syncs here, and only then says so.
  if let ballot = effects.ballot { waiting.append((node, .ballotDurable(ballot))) }
  for write in effects.logWrites {
    guard case .append(let entries) = write.change, let last = entries.last else { continue }
    waiting.append(
      (node, .logDurable(LogWriteCompletion(sequence: write.sequence, position: last.position))))
  }
  for envelope in effects.messages + effects.afterBallot {
    waiting.append((Int(envelope.to.number) - 1, .received(envelope)))
  }
  for case .command(let bytes) in effects.committed.map(\.payload) {
    print("\(nodes[node].id) applies", String(decoding: bytes, as: UTF8.self))
    applied += 1
  }
}
