internal import BinaryCodec
internal import NIOCore

/// Finds the messages in the bytes of a stream: a flag, a length of four bytes, the message. One
/// may come in pieces, or several in one.
struct MessageDecoder {
  var limit = Limits.messageBytes
  /// Whether the request has announced gzip.
  var isCompressed = false
  private var buffer: [UInt8] = []

  /// What precedes an uncompressed message.
  static func prefix(length: Int) -> [UInt8] {
    [0] + withUnsafeBytes(of: UInt32(length).bigEndian) { Array($0) }
  }

  mutating func add(_ part: ByteBuffer) { buffer += part.readableBytesView }

  /// The next whole message; nil until more has come.
  mutating func next() throws(Status) -> Bytes? {
    guard buffer.count >= 5 else { return nil }
    let flag = buffer[0]
    guard flag == 0 || flag == 1 && isCompressed else {
      throw Status(.unimplemented, "grpc: Decompressor is not installed for grpc-encoding")
    }
    let length = buffer[1..<5].reduce(0) { $0 << 8 | Int($1) }
    guard length <= limit else {
      throw Status(
        .resourceExhausted,
        "grpc: received message larger than max (\(length) vs. \(limit))")
    }
    guard buffer.count >= 5 + length else { return nil }
    let message = buffer[5..<5 + length]
    buffer = buffer.count == 5 + length ? [] : Array(buffer[(5 + length)...])
    return flag == 0 ? message : try Gzip.decompress(message, limit: limit)
  }

  /// Bytes that are no whole message yet.
  var count: Int { buffer.count }
}
