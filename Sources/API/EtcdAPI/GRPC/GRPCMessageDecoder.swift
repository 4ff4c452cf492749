internal import BinaryCodec
internal import NIOCore

/// Splits a stream's bytes into gRPC messages, each prefixed with a compression flag and a
/// four-byte length. Message boundaries are independent of frame boundaries.
struct GRPCMessageDecoder {
  var limit = Limits.messageBytes
  /// Whether the request has the header `grpc-encoding: gzip`.
  var isCompressed = false
  private var buffer: [UInt8] = []

  /// Returns the five-byte prefix of an uncompressed message.
  static func prefix(length: Int) -> [UInt8] {
    [0] + withUnsafeBytes(of: UInt32(length).bigEndian) { Array($0) }
  }

  mutating func add(_ part: ByteBuffer) { buffer += part.readableBytesView }

  /// Returns the next complete message, or nil if more input is needed.
  mutating func next() throws(GRPCStatus) -> Bytes? {
    guard buffer.count >= 5 else { return nil }
    let flag = buffer[0]
    guard flag == 0 || flag == 1 && isCompressed else {
      throw GRPCStatus(.unimplemented, "grpc: Decompressor is not installed for grpc-encoding")
    }
    let length = buffer[1..<5].reduce(0) { $0 << 8 | Int($1) }
    guard length <= limit else {
      throw GRPCStatus(
        .resourceExhausted,
        "grpc: received message larger than max (\(length) vs. \(limit))")
    }
    guard buffer.count >= 5 + length else { return nil }
    let message = buffer[5..<5 + length]
    buffer = buffer.count == 5 + length ? [] : Array(buffer[(5 + length)...])
    return flag == 0 ? message : try Gzip.decompress(message, limit: limit)
  }

  /// The number of buffered bytes that have not been decoded yet.
  var count: Int { buffer.count }
}
