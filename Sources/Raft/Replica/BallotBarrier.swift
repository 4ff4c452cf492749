internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Holds back the messages that may be sent only once the hard state (term and vote) is durable.
struct BallotBarrier: Sendable {
  private var held: [Outbound] = []
  private var ballotsInFlight = 0

  var isWaiting: Bool { ballotsInFlight > 0 }

  mutating func save(_ ballot: Ballot, _ node: inout ReplicaState) {
    ballotsInFlight += 1
    node.effects.storage.append(.ballot(ballot))
  }

  mutating func hold(_ envelopes: [Envelope]) {
    for envelope in envelopes { held.append(Outbound(to: envelope.to, frame: .raft(envelope))) }
  }

  mutating func saved(_ ballot: Ballot, _ node: inout ReplicaState) {
    ballotsInFlight -= 1
    precondition(ballotsInFlight >= 0, "BallotBarrier: more ballots saved than given")
    node.queue.inputs.append(.ballotDurable(ballot))
    guard ballotsInFlight == 0 else { return }
    // Every held message depends on this ballot or an earlier one.
    node.effects.frames.append(contentsOf: held)
    held.removeAll(keepingCapacity: true)
  }
}
