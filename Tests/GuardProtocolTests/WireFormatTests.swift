import BinaryCodec
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import TestTraits
import Testing

@Suite("Guard protocol wire format")
struct WireFormatTests {
  @Test("every request and every reply is read as it was written")
  func roundTrip() throws {
    var generator = RandomMessageGenerator(seed: 1)
    for _ in 0..<2000 {
      let request = generator.request()
      #expect(try GuardRequest(packet: request.bytes[...]) == request)
      let reply = try generator.reply()
      #expect(try GuardReply(packet: reply.bytes[...]) == reply)
      for packet in [request.bytes, reply.bytes] { FuzzSeeds.record(packet, for: "guard") }
    }
  }

  @Test("a packet that was cut short, or has a byte too many, is refused", .optimized)
  func otherLengths() throws {
    var generator = RandomMessageGenerator(seed: 2)
    for _ in 0..<200 {
      let request = generator.request().bytes
      let reply = try generator.reply().bytes
      for count in 0..<request.count {
        #expect(throws: BinaryDecodingError.self) { try GuardRequest(packet: request[..<count]) }
      }
      for count in 0..<reply.count {
        #expect(throws: BinaryDecodingError.self) { try GuardReply(packet: reply[..<count]) }
      }
      #expect(throws: BinaryDecodingError.trailing(1)) {
        try GuardRequest(packet: (request + [0])[...])
      }
      #expect(throws: BinaryDecodingError.trailing(1)) {
        try GuardReply(packet: (reply + [0])[...])
      }
    }
  }

  @Test("a mutated packet is either rejected or re-encodes identically", .optimized)
  func mutatedPackets() throws {
    var generator = RandomMessageGenerator(seed: 3)
    for _ in 0..<20_000 {
      var packet = generator.request().bytes
      packet[Int(generator.random.below(UInt64(packet.count)))] = generator.bytes(1)[0]
      if let request = try? GuardRequest(packet: packet[...]) { #expect(request.bytes == packet) }
      packet = try generator.reply().bytes
      packet[Int(generator.random.below(UInt64(packet.count)))] = generator.bytes(1)[0]
      if let reply = try? GuardReply(packet: packet[...]) { #expect(reply.bytes == packet) }
    }
  }

  @Test(
    "multiplexed messages are split into packets that fit, and keep their order",
    arguments: [true, false])
  func multiplexed(areSmall: Bool) throws {
    var generator = RandomMessageGenerator(seed: 5)
    let sent = (0..<2000).map {
      GuardPacket.Envelope(areSmall ? .close : generator.request(), on: $0)
    }
    var received: [GuardPacket<GuardRequest>.Envelope] = []
    for bytes in GuardPacket(sent).encoded {
      #expect(bytes.count <= Limits.packetBytes)
      received += try GuardPacket<GuardRequest>(decoding: bytes[...]).envelopes
    }
    #expect(received == sent)
  }

  @Test("a mutated multiplexed packet is either rejected or re-encodes identically")
  func mutatedMultiplexedPackets() throws {
    var generator = RandomMessageGenerator(seed: 6)
    for _ in 0..<2000 {
      var bytes = try GuardPacket((0..<2).map { .init(try generator.reply(), on: $0) })
        .encoded[0]
      FuzzSeeds.record(bytes, for: "guard")
      bytes[Int(generator.random.below(UInt64(bytes.count)))] = generator.bytes(1)[0]
      if let packet = try? GuardPacket<GuardReply>(decoding: bytes[...]) {
        #expect(packet.encoded == [bytes])
      }
    }
  }

  @Test("an unknown version or message kind is named in the error")
  func unknownVersionOrKind() {
    #expect(throws: BinaryDecodingError.unknown("version", value: 2)) {
      try GuardRequest(packet: [2, 2])
    }
    #expect(throws: BinaryDecodingError.unknown("version", value: 0)) {
      try GuardReply(packet: [0, 3])
    }
    for kind in [UInt8(0), 99, 255] {
      #expect(throws: BinaryDecodingError.unknown("request", value: UInt64(kind))) {
        try GuardRequest(packet: [1, kind])
      }
    }
    for kind in [UInt8(0), 99, 255] {
      #expect(throws: BinaryDecodingError.unknown("reply", value: UInt64(kind))) {
        try GuardReply(packet: [1, kind])
      }
    }
  }

  @Test("an overlong message is truncated at a character boundary")
  func longMessage() throws {
    let long = String(repeating: "é", count: 1000)
    for prefix in ["", "a"] {
      let bytes = GuardReply.unusable(prefix + long).bytes
      guard case .unusable(let text) = try GuardReply(packet: bytes[...]) else {
        Issue.record("read as something else")
        return
      }
      #expect((prefix + long).hasPrefix(text))
      #expect((511...512).contains(text.utf8.count))
    }
  }

  @Test("the longest messages fit their packets")
  func longest() throws {
    let address = IPAddress.unspecified(.v6)
    let flow = Flow(local: address, localPort: 1, remote: address, remotePort: 2)
    let flows = [Flow](repeating: flow, count: Limits.flows)
    #expect(
      GuardPacket([.init(GuardRequest.tickle(flows), on: 1)]).encoded[0].count
        <= Limits.packetBytes)
    var generator = RandomMessageGenerator(seed: 4)
    let status = GuardedAddressStatus(
      tier: .lifetimeOnly(String(repeating: "x", count: 10_000)), hardware: try generator.hardware()
    )
    let statuses = [GuardedAddressStatus](repeating: status, count: Limits.addresses)
    #expect(GuardReply.ready(statuses).bytes.count <= Limits.packetBytes)
  }
}
