import Determinism
import GuardProtocol

/// Holds back replies and release notices until the kernel has done what they report, and batches
/// each socket's replies into one packet.
struct GuardOutbox {
  var notices: [[UInt8]] = []
  var closing: [(socket: GuardSocketID, rejection: String?)] = []
  private var batches = SortedMap<GuardSocketID, [GuardPacket<GuardReply>.Envelope]>()

  mutating func append(_ reply: GuardReply, to endpoint: GuardChannel.Endpoint) {
    guard endpoint != .detached else { return }
    let envelope = GuardPacket.Envelope(reply, on: endpoint.number)
    if batches.update(endpoint.socket, { $0.append(envelope) }) == nil {
      batches[endpoint.socket] = [envelope]
    }
  }

  mutating func flush(to output: (GuardOutput) -> Void) {
    for notice in notices { output(.sendReleaseNotice(notice)) }
    for (socket, envelopes) in batches { output(.send(GuardPacket(envelopes), to: socket)) }
    for (socket, rejection) in closing { output(.close(socket, rejection: rejection)) }
    self = GuardOutbox()
  }
}
