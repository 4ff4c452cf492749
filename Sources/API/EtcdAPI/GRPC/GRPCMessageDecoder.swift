internal import BinaryCodec

/// Splits a stream's bytes into gRPC messages, each prefixed with a compression flag and a
/// four-byte length. Message boundaries are independent of frame boundaries.
struct GRPCMessageDecoder {
  static let prefixBytes = 5

  var limit = Limits.messageBytes
  /// Whether the request has the header `grpc-encoding: gzip`.
  var isCompressed = false
  private var buffer: [UInt8] = []
  /// The start of the next message in `buffer`.
  private var offset = 0

  /// Returns the five-byte prefix of an uncompressed message.
  static func prefix(length: Int) -> [UInt8] {
    [0] + withUnsafeBytes(of: UInt32(length).bigEndian) { Array($0) }
  }

  mutating func add(_ part: some Collection<UInt8>) { buffer += part }

  /// Returns the next complete message, or nil if more input is needed. A message shares no storage
  /// with other input, because a watch keeps parts of its request for as long as it runs.
  mutating func next() throws(GRPCStatus) -> Bytes? {
    guard count >= Self.prefixBytes else { return nil }
    let start = offset + Self.prefixBytes
    let flag = buffer[offset]
    guard flag == 0 || flag == 1 && isCompressed else {
      throw GRPCStatus(.unimplemented, "grpc: Decompressor is not installed for grpc-encoding")
    }
    let length = buffer[offset + 1..<start].reduce(0) { $0 << 8 | Int($1) }
    guard length <= limit else {
      throw GRPCStatus(
        .resourceExhausted,
        "grpc: received message larger than max (\(length) vs. \(limit))")
    }
    let end = start + length
    guard end <= buffer.count else { return nil }
    let isAlone = offset == 0 && end == buffer.count
    let message = isAlone ? buffer[start...] : Array(buffer[start..<end])[...]
    offset = end
    // Compacting only after half of the buffer keeps a burst of small messages linear.
    if offset >= count { (buffer, offset) = (count == 0 ? [] : Array(buffer[end...]), 0) }
    return flag == 0 ? message : try Gzip.decompress(message, limit: limit)
  }

  /// The number of buffered bytes that have not been decoded yet.
  var count: Int { buffer.count - offset }
}
