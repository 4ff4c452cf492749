import Determinism
import GuardProtocol

/// Holds back replies and release notices until the kernel has done what they report, and batches
/// each socket's replies into one packet.
struct GuardOutbox {
  var notices: [[UInt8]] = []
  var closing: [GuardSocketID] = []
  private var singles: [GuardOutput] = []
  private var batches = SortedMap<GuardSocketID, [GuardPacket<GuardReply>.Envelope]>()

  mutating func append(_ reply: GuardReply, to endpoint: GuardChannel.Endpoint) {
    guard endpoint != .detached else { return }
    guard let number = endpoint.number else {
      return singles.append(.send(.single(reply), to: endpoint.socket))
    }
    let envelope = GuardPacket.Envelope(reply, on: number)
    if batches.update(endpoint.socket, { $0.append(envelope) }) == nil {
      batches[endpoint.socket] = [envelope]
    }
  }

  mutating func flush(to output: (GuardOutput) -> Void) {
    for notice in notices { output(.sendReleaseNotice(notice)) }
    for single in singles { output(single) }
    for (socket, envelopes) in batches { output(.send(.multiplexed(envelopes), to: socket)) }
    for socket in closing { output(.close(socket)) }
    self = GuardOutbox()
  }
}
