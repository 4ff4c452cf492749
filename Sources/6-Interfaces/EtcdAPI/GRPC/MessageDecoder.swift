internal import BinaryCodec
internal import NIOCore

/// Finds the messages in the bytes of a stream: a flag, a length of four bytes, the message. One
/// may come in pieces, or several in one.
struct MessageDecoder {
  private var buffer: [UInt8] = []

  mutating func add(_ part: ByteBuffer) { buffer += part.readableBytesView }

  /// The next whole message; nil until more has come.
  mutating func next() throws(Status) -> Bytes? {
    guard buffer.count >= 5 else { return nil }
    guard buffer[0] == 0 else {
      throw Status(.unimplemented, "grpc: Decompressor is not installed for grpc-encoding")
    }
    let length = buffer[1..<5].reduce(0) { $0 << 8 | Int($1) }
    guard length <= Limits.messageBytes else {
      throw Status(
        .resourceExhausted,
        "grpc: received message larger than max (\(length) vs. \(Limits.messageBytes))")
    }
    guard buffer.count >= 5 + length else { return nil }
    let message = buffer[5..<5 + length]
    buffer = buffer.count == 5 + length ? [] : Array(buffer[(5 + length)...])
    return message
  }

  /// Bytes that are no whole message yet.
  var count: Int { buffer.count }
}
