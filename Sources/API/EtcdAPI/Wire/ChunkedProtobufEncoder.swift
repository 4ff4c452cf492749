internal import BinaryCodec
internal import KeyValueStore

/// Encodes a protobuf message chunk by chunk, copying in the large contents that it holds by
/// reference (splices).
struct ChunkedProtobufEncoder {
  private let message: ProtobufWriter
  /// The read position in `message.bytes`.
  private var offset = 0
  private var spliceIndex = 0
  /// The number of keys or bytes already written from the current splice.
  private var spliceOffset = 0

  init(_ message: ProtobufWriter) { self.message = message }

  /// Encodes the whole message at once.
  static func bytes(of message: ProtobufWriter) -> [UInt8] {
    guard !message.splices.isEmpty else { return message.bytes }
    var (encoder, output) = (
      ChunkedProtobufEncoder(message), ProtobufWriter(capacity: message.size)
    )
    _ = encoder.write(to: &output, upTo: .max)
    return output.bytes
  }

  /// Returns the next `count` bytes of the message, or the rest. Nil if it has splices.
  mutating func takeEncoded(_ count: Int) -> (bytes: Bytes, isComplete: Bool)? {
    guard message.splices.isEmpty else { return nil }
    let bytes = message.bytes[offset...].prefix(count)
    offset = bytes.endIndex
    return (bytes, offset == message.bytes.count)
  }

  /// Appends to `output` until it has `limit` bytes, or slightly more, because a key is never
  /// split.
  /// - Returns: Whether the message is complete.
  mutating func write(to output: inout ProtobufWriter, upTo limit: Int) -> Bool {
    while true {
      let end =
        spliceIndex < message.splices.count
        ? message.splices[spliceIndex].offset : message.bytes.count
      guard Self.copy(message.bytes, &offset, end, to: &output, limit) else { return false }
      guard spliceIndex < message.splices.count else { return true }
      switch message.splices[spliceIndex].content {
      case .fields(let bytes):
        guard Self.copy(bytes, &spliceOffset, bytes.count, to: &output, limit) else { return false }
      case .keys(let field, let selection):
        for key in selection.keys.dropFirst(spliceOffset) {
          guard output.size < limit else { return false }
          output.write(field, key, withValue: selection.hasValues)
          spliceOffset += 1
        }
      }
      (spliceIndex, spliceOffset) = (spliceIndex + 1, 0)
    }
  }

  /// - Returns: whether `start` has reached `end`.
  private static func copy(
    _ bytes: [UInt8], _ start: inout Int, _ end: Int, to output: inout ProtobufWriter, _ limit: Int
  ) -> Bool {
    let count = min(end - start, max(0, limit - output.size))
    output.append(raw: bytes[start..<start + count])
    start += count
    return start == end
  }
}
