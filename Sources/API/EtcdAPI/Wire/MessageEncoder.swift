internal import KeyValueStore

/// Produces the bytes of a message with splices, a part at a time.
struct MessageEncoder {
  private let message: FieldWriter
  /// Of `message.bytes`.
  private var offset = 0
  private var splice = 0
  /// Keys or bytes of that splice.
  private var taken = 0

  init(_ message: FieldWriter) { self.message = message }

  /// The whole message.
  static func bytes(of message: FieldWriter) -> [UInt8] {
    guard !message.splices.isEmpty else { return message.bytes }
    var (encoder, output) = (MessageEncoder(message), FieldWriter(capacity: message.size))
    _ = encoder.write(to: &output, upTo: .max)
    return output.bytes
  }

  /// Appends to `output` until that has `limit` bytes. A key is never split, so it may exceed that.
  /// - Returns: whether the message is complete.
  mutating func write(to output: inout FieldWriter, upTo limit: Int) -> Bool {
    while true {
      let end =
        splice < message.splices.count ? message.splices[splice].offset : message.bytes.count
      guard Self.copy(message.bytes, &offset, end, to: &output, limit) else { return false }
      guard splice < message.splices.count else { return true }
      switch message.splices[splice].content {
      case .fields(let bytes):
        guard Self.copy(bytes, &taken, bytes.count, to: &output, limit) else { return false }
      case .keys(let field, let selection):
        for key in selection.keys.dropFirst(taken) {
          guard output.size < limit else { return false }
          output.write(field, key, withValue: selection.hasValues)
          taken += 1
        }
      }
      (splice, taken) = (splice + 1, 0)
    }
  }

  /// - Returns: whether `start` has reached `end`.
  private static func copy(
    _ bytes: [UInt8], _ start: inout Int, _ end: Int, to output: inout FieldWriter, _ limit: Int
  ) -> Bool {
    let count = min(end - start, max(0, limit - output.size))
    output.append(raw: bytes[start..<start + count])
    start += count
    return start == end
  }
}
