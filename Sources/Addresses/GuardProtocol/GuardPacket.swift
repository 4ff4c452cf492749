package import BinaryCodec

/// A request or a reply. Its own encoding is a complete packet of protocol version 1.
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
package enum GuardPacket<Message: GuardMessage>: Hashable, Sendable {
  package struct Envelope: Hashable, Sendable {
    package let channel: UInt32
    package let message: Message

    package init(_ message: Message, on channel: UInt32) {
      (self.channel, self.message) = (channel, message)
    }
  }

  /// Version 1, as in release 0.2.0: each channel has a socket of its own. vipguard replies in the
  /// version of the request, and sends neither `renewed` nor `condition` in this one.
  case single(Message)
  /// Version 2: channels share a socket, so that one system call renews hundreds of addresses.
  case multiplexed([Envelope])

  package init(decoding packet: Bytes) throws(BinaryDecodingError) {
    guard packet.first == Limits.multiplexedVersion else {
      self = .single(try Message(packet: packet))
      return
    }
    var reader = ByteReader(packet.dropFirst())
    var envelopes: [Envelope] = []
    for _ in 0..<(try reader.readCount(limit: Limits.messagesPerPacket)) {
      let channel = try reader.readUInt32()
      let message = try Message(packet: reader.readSized(limit: Limits.packetBytes))
      envelopes.append(Envelope(message, on: channel))
    }
    try reader.finish()
    self = .multiplexed(envelopes)
  }

  /// The encoding, split into as many packets as the limits require.
  package var encoded: [[UInt8]] {
    switch self {
    case .single(let message): [message.bytes]
    case .multiplexed(let envelopes): Self.encode(envelopes[...])
    }
  }

  private static func encode(_ envelopes: ArraySlice<Envelope>) -> [[UInt8]] {
    var packets: [[UInt8]] = []
    var rest = envelopes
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
      header.write(Limits.multiplexedVersion)
      header.write(UInt32(count))
      packets.append(header.bytes + body.bytes)
      rest.removeFirst(count)
    }
    return packets
  }
}
