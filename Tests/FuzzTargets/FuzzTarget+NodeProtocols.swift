import BinaryCodec
import GuardProtocol
import PeerProtocol

@testable import LinuxNetwork

extension FuzzTarget {
  /// A decoded frame survives being sent on. The input is also read as one frame with correct
  /// checksums, which the fuzzer could not find.
  static func peer(_ input: [UInt8]) {
    var decoder = FrameDecoder(limit: 4096)
    for chunk in chunks(of: input) {
      decoder.feed(chunk)
      while (try? decoder.next()) != nil {}
    }
    guard input.count >= FrameFormat.headerSize, let kind = FrameKind(rawValue: input[5]) else {
      return
    }
    let raw = RawFrame(kind: kind, body: input[FrameFormat.headerSize...])
    _ = (try? Handshake.hello(raw), try? Handshake.response(raw))
    _ = try? SignedAddressReleaseNotice(raw)
    guard let frame = try? PeerFrame(raw) else { return }
    var (writer, again) = (ByteWriter(), FrameDecoder(limit: 1 << 20))
    frame.write(to: &writer)
    again.feed(writer.bytes[...])
    precondition((try? again.next().map { try PeerFrame($0) }) == frame)
  }

  static func guardProtocol(_ input: [UInt8]) {
    func roundTrip<Message: GuardMessage>(_: Message.Type) {
      guard let packet = try? GuardPacket<Message>(decoding: input[...]) else { return }
      for bytes in packet.encoded {
        precondition((try? GuardPacket<Message>(decoding: bytes[...])) == packet)
      }
    }
    roundTrip(GuardRequest.self)
    roundTrip(GuardReply.self)
  }

  static func netlink(_ input: [UInt8]) {
    for reply in NetlinkReply.all(in: input) ?? [] {
      _ = (reply.code, RTNetlinkMessages.isLocal(reply), TrackedFlow.isOpen(reply))
      _ = (ConfiguredAddress(reply), LinkState(reply), SocketDiagnostics.SocketEntry(reply))
      _ = TrackedFlow(reply)?.deleteRequest.encoded(1)
      let attributes = NFTablesAttributes(reply)
      _ = NFTablesRuleParser.parse(attributes) { _ in 0 }
      var set = NFTablesSetParser(attributes, fieldLengths: [4, 2, 8, 16])
      for element in attributes.list(3) { set?.add(element) { _ in 0 } }
    }
  }
}
