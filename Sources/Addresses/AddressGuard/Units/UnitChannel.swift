import Glibc
import GuardProtocol

/// A unit supervisor's socket to kvnode. It serves only the channel of the first handshake.
struct UnitChannel {
  private let socket: SeqPacketSocket
  private var buffer = [UInt8](repeating: 0, count: GuardProtocol.Limits.packetBytes)
  /// Nil before the handshake.
  private var channel: UInt32?
  private var backlog: [[UInt8]] = []
  private var isOpen = true

  init(_ descriptor: Int32) {
    _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
    socket = SeqPacketSocket(descriptor)
  }

  var interest: pollfd {
    let events = backlog.isEmpty ? POLLIN : POLLIN | POLLOUT
    return pollfd(fd: isOpen ? socket.descriptor : -1, events: Int16(events), revents: 0)
  }

  /// The requests that have arrived, followed by `close` if the connection has ended.
  mutating func receive() -> [GuardRequest] {
    var requests: [GuardRequest] = []
    for _ in 0..<Limits.unitPacketsPerIteration where isOpen {
      switch socket.receive(into: &buffer) {
      case .wouldBlock: return requests
      case .closed: isOpen = false
      case .packet(let bytes, _):
        do { requests += accept(try GuardPacket(decoding: bytes)) } catch {
          logLine("closing the connection after an invalid packet from kvnode: \(error)")
          isOpen = false
        }
      }
    }
    return isOpen ? requests : requests + [.close]
  }

  mutating func send(_ replies: [GuardReply]) {
    guard isOpen else { return }
    if let channel {
      // Drop condition reports while there is a backlog, because they are resent periodically.
      let kept = replies.filter { if case .condition = $0 { backlog.isEmpty } else { true } }
      backlog += GuardPacket(kept.map { .init($0, on: channel) }).encoded
    }
    while let packet = backlog.first, socket.send(packet) { backlog.removeFirst() }
    isOpen = backlog.count <= Limits.unitReplyBacklog
  }

  private mutating func accept(_ packet: GuardPacket<GuardRequest>) -> [GuardRequest] {
    packet.envelopes.compactMap { envelope in
      let (request, number) = (envelope.message, envelope.channel)
      if channel == nil, request.hello != nil { channel = number }
      if number == channel { return request }
      if request.hello != nil {
        let reply = GuardReply.unusable("another address manages the unit")
        backlog += GuardPacket([.init(reply, on: number)]).encoded
      }
      return nil
    }
  }
}
