internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Holds back the messages that may be sent only once the hard state (term and vote) is durable.
struct HardStateBarrier: Sendable {
  private var held: [OutboundFrame] = []
  private var hardStatesInFlight = 0

  var isWaiting: Bool { hardStatesInFlight > 0 }

  mutating func save(_ hardState: HardState, _ node: inout ReplicaState) {
    hardStatesInFlight += 1
    node.effects.storage.append(.hardState(hardState))
  }

  mutating func hold(_ envelopes: [Envelope]) {
    for envelope in envelopes where held.count < Limits.heldMessages {
      held.append(OutboundFrame(to: envelope.to, frame: .raft(envelope)))
    }
  }

  mutating func saved(_ hardState: HardState, _ node: inout ReplicaState) {
    hardStatesInFlight -= 1
    precondition(hardStatesInFlight >= 0, "HardStateBarrier: more ballots saved than given")
    node.queue.inputs.append(.ballotDurable(hardState))
    guard hardStatesInFlight == 0 else { return }
    // All hard state writes are now durable, so every held message is safe to send.
    node.effects.frames.append(contentsOf: held)
    held.removeAll(keepingCapacity: true)
  }
}
