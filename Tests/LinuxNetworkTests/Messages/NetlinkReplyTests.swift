import Determinism
import NetworkTypes
import TestTraits
import Testing

@testable import LinuxNetwork

@Suite("Replies")
struct NetlinkReplyTests {
  @Test("random bytes are parsed or rejected without a crash", .optimized)
  func randomBytes() {
    var random = SeededRandom(seed: 16)
    var read = 0
    for _ in 0..<20_000 {
      var bytes = (0..<random.below(120)).map { _ in UInt8(random.below(256)) }
      // Most random lengths are invalid. Fix some headers so that the payload parsers run too.
      if bytes.count >= 16, random.chance(3, in: 4) {
        bytes.replaceSubrange(0..<4, with: ByteOrder.host(UInt32(bytes.count)))
        bytes.replaceSubrange(4..<6, with: ByteOrder.host(UInt16(random.below(24))))
      }
      for reply in NetlinkReply.all(in: bytes) ?? [] {
        read += 1
        _ = (reply.code, reply.attributes(after: 8).count, reply.wasInterrupted)
        _ = (ConfiguredAddress(reply), LinkState(reply), SocketDiagnostics.SocketEntry(reply))
      }
    }
    #expect(read > 5000)
  }

  @Test("a damaged tracked flow never yields a deletion without a tuple, which would delete all")
  func damagedFlows() {
    var message = NetlinkMessage(1 << 8, [], header: [2, 0, 0, 0])
    for tuple: UInt16 in [1, 2] {
      message.nest(tuple) {
        $0.nest(1) { for side: UInt16 in [1, 2] { $0.attribute(side, [10, 0, 0, 1]) } }
        $0.nest(2) {
          $0.attribute(1, [6])
          for side: UInt16 in [2, 3] { $0.attribute(side, [0, 80]) }
        }
      }
    }
    message.attribute(3, [0, 0, 0, 0x30])
    FuzzSeeds.record(message.encoded(1), for: "netlink")
    var (random, parsed) = (SeededRandom(seed: 18), 0)
    for _ in 0..<5000 {
      var bytes = message.encoded(1)
      bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
      guard let flow = NetlinkReply.all(in: bytes)?.first.flatMap({ TrackedFlow($0) }) else {
        continue
      }
      parsed += 1
      let request = NetlinkReply.all(in: flow.deleteRequest.encoded(1))?.first
      #expect(request?.attributes(after: 4)[nested: 1].isEmpty == false)
    }
    #expect(parsed > 1000)
  }

  @Test("random frames are parsed or rejected without a crash")
  func randomFrames() {
    var random = SeededRandom(seed: 17)
    for _ in 0..<20_000 {
      var frame = (0..<random.below(130)).map { _ in UInt8(random.below(256)) }
      if frame.count > 60, random.chance(1, in: 2) {
        frame.replaceSubrange(12..<14, with: [0x86, 0xdd])
        frame[20] = 58
        frame[21] = 255
        frame[54] = 136
      }
      _ = (ARPFrame(frame), NDPFrame(frame))
    }
  }

  @Test("an error's number is positive, and zero acknowledges")
  func codes() throws {
    for (code, expected) in [(Int32(-17), Int32(17)), (0, 0), (.min, .max)] {
      let message = NetlinkMessage(2, [], header: ByteOrder.host(code))
      let reply = try #require(NetlinkReply.all(in: message.encoded(7))?.first)
      #expect(reply.code == expected)
      #expect(reply.sequence == 7)
    }
  }

  @Test("an out-of-bounds length invalidates the whole datagram")
  func overlong() {
    var bytes = NetlinkMessage(2, [], header: [0, 0, 0, 0]).encoded(1)
    bytes.replaceSubrange(0..<4, with: ByteOrder.host(UInt32(21)))
    #expect(NetlinkReply.all(in: bytes) == nil)
    bytes.replaceSubrange(0..<4, with: ByteOrder.host(UInt32(15)))
    #expect(NetlinkReply.all(in: bytes) == nil)
  }
}

@Suite("Acknowledgements")
struct NetlinkAckTrackerTests {
  /// The error, if any, after these responses (sequence number, code) to messages 5 to 7, of which
  /// 6 and 7 request an ACK.
  private func outcome(_ responses: [(UInt32, Int32)]) -> NetworkError? {
    var acknowledgements = NetlinkAckTracker(to: 5...7, expecting: 2)
    for (sequence, code) in responses {
      let bytes = NetlinkMessage(2, [], header: ByteOrder.host(code)).encoded(sequence)
      for reply in NetlinkReply.all(in: bytes) ?? [] { acknowledgements.record(reply) }
    }
    do {
      try acknowledgements.validate("ask")
      return nil
    } catch { return error }
  }

  @Test("a request succeeds once all of it is acknowledged")
  func success() { #expect(outcome([(6, 0), (7, 0)]) == nil) }

  @Test("a missing ACK is an error")
  func missingAck() {
    #expect(outcome([]) == .invalidResponse(operation: "ask"))
    #expect(outcome([(6, 0)]) == .invalidResponse(operation: "ask"))
  }

  @Test("answers to an earlier request do not count")
  func earlier() { #expect(outcome([(6, 0), (4, 0)]) == .invalidResponse(operation: "ask")) }

  @Test("the first error wins, even for a message that requested no ACK")
  func rejection() {
    #expect(outcome([(6, 0), (7, -17), (7, -2)]) == .refused(operation: "ask", code: 17))
    #expect(outcome([(5, -1)]) == .notPermitted(operation: "ask"))
    #expect(outcome([(5, -95)]) == .unsupported("ask"))
  }
}
