package import BinaryCodec

/// A request or a reply.
package protocol GuardMessage: Hashable, Sendable {
  var bytes: [UInt8] { get }
  init(packet: Bytes) throws(BinaryDecodingError)
}

extension GuardRequest: GuardMessage {}
extension GuardReply: GuardMessage {}

/// One packet on a socket between kvnode and vipguard.
///
/// A *channel* carries the messages about one group of addresses, or about one unit. It begins with
/// a handshake, and ends with `GuardRequest.close`, `GuardReply.unusable` or its socket. kvnode
/// never reuses a channel's number, and both sides ignore messages for a channel that has ended.
///
///     version 2 u8 | count u32 | count × (channel u32 | length u32 | message)
///
/// Channels share a socket, so that one system call renews hundreds of addresses. To reject a whole
/// socket, vipguard sends a bare `GuardReply.unusable` in place of a packet, and closes it.
package struct GuardPacket<Message: GuardMessage>: Hashable, Sendable {
  package struct Envelope: Hashable, Sendable {
    package let channel: UInt32
    package let message: Message

    package init(_ message: Message, on channel: UInt32) {
      (self.channel, self.message) = (channel, message)
    }
  }

  package let envelopes: [Envelope]

  package init(_ envelopes: [Envelope]) { self.envelopes = envelopes }

  package init(decoding packet: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(packet)
    let version = try reader.readUInt8()
    guard version == Limits.packetVersion else { throw .unknown("version", value: UInt64(version)) }
    var envelopes: [Envelope] = []
    for _ in 0..<(try reader.readCount(limit: Limits.messagesPerPacket)) {
      let channel = try reader.readUInt32()
      let message = try Message(packet: reader.readSized(limit: Limits.packetBytes))
      envelopes.append(Envelope(message, on: channel))
    }
    try reader.finish()
    self.init(envelopes)
  }

  /// The encoding, split into as many packets as the limits require.
  package var encoded: [[UInt8]] {
    var packets: [[UInt8]] = []
    var rest = envelopes[...]
    while !rest.isEmpty {
      var body = ByteWriter()
      var count = 0
      for envelope in rest.prefix(Limits.messagesPerPacket) {
        let bytes = envelope.message.bytes
        let headers = 13
        guard count == 0 || headers + body.count + bytes.count <= Limits.packetBytes else { break }
        body.write(envelope.channel)
        body.write(sized: bytes)
        count += 1
      }
      var header = ByteWriter()
      header.write(Limits.packetVersion)
      header.write(UInt32(count))
      packets.append(header.bytes + body.bytes)
      rest.removeFirst(count)
    }
    return packets
  }
}
