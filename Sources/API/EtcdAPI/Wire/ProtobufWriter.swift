internal import BinaryCodec

/// Writes a protobuf message field by field, in call order. As in proto3, zero, false and empty
/// strings are omitted.
///
/// Large contents are referenced as splices instead of being copied; `ChunkedProtobufEncoder`
/// produces the complete message.
struct ProtobufWriter: Sendable {
  /// Content to insert at an offset in `bytes` when the message is encoded.
  struct DeferredInsertion: Sendable {
    enum DeferredPayload {
      case keys(field: Int, RangeReadResult)
      case fields([UInt8])
    }

    var offset: Int
    let content: DeferredPayload
  }

  /// The encoded message, excluding the contents that `splices` holds by reference.
  private(set) var bytes: [UInt8] = []
  private(set) var splices: [DeferredInsertion] = []
  private var splicedBytes = 0

  /// The length of the whole message.
  var size: Int { bytes.count + splicedBytes }

  init(encoded: [UInt8]) { bytes = encoded }

  init(capacity: Int = 64) { bytes.reserveCapacity(capacity) }

  mutating func write(_ field: Int, _ number: UInt64) {
    guard number != 0 else { return }
    append(UInt64(field) << 3)
    append(number)
  }

  mutating func write(_ field: Int, _ number: Int64) { write(field, UInt64(bitPattern: number)) }

  mutating func write(_ field: Int, _ flag: Bool) { write(field, flag ? UInt64(1) : 0) }

  mutating func write(_ field: Int, _ bytes: Bytes) {
    guard !bytes.isEmpty else { return }
    writeElement(field, bytes)
  }

  mutating func write(_ field: Int, _ text: String) { write(field, Array(text.utf8)[...]) }

  /// Writes a number even if it is 0, as an element of a repeated field requires.
  mutating func writeElement(_ field: Int, _ number: UInt64) {
    append(UInt64(field) << 3)
    append(number)
  }

  /// Writes bytes even if they are empty, as an element of a repeated field requires.
  mutating func writeElement(_ field: Int, _ bytes: Bytes) {
    append(UInt64(field) << 3 | 2)
    append(UInt64(bytes.count))
    self.bytes += bytes
  }

  /// Writes a nested message, even if it is empty.
  /// - Parameter expectedLength: Determines the space reserved for the length prefix. If the real
  ///   length needs a prefix of another size, the message is moved.
  mutating func write(_ field: Int, expectedLength: Int = 0, _ body: (inout ProtobufWriter) -> Void)
  {
    append(UInt64(field) << 3 | 2)
    let start = bytes.count
    append(UInt64(expectedLength))
    let (reserved, before) = (bytes.count - start, size)
    body(&self)
    var length = UInt64(size - before)
    let needed = Self.size(of: length)
    if needed != reserved {
      bytes.replaceSubrange(start..<start + reserved, with: repeatElement(0, count: needed))
      for index in splices.indices.reversed() {
        guard splices[index].offset > start else { break }
        splices[index].offset += needed - reserved
      }
    }
    for index in start..<start + needed {
      bytes[index] = UInt8(length & 127) | (length > 127 ? 128 : 0)
      length >>= 7
    }
  }

  /// Begins a field whose `length` bytes follow.
  mutating func begin(_ field: Int, length: Int) {
    append(UInt64(field) << 3 | 2)
    append(UInt64(length))
  }

  mutating func append(raw: some Sequence<UInt8>) { bytes.append(contentsOf: raw) }

  /// Appends the keys as a repeated field, without copying them.
  mutating func splice(_ field: Int, _ selection: RangeReadResult) {
    guard !selection.keys.isEmpty else { return }
    splices.append(DeferredInsertion(offset: bytes.count, content: .keys(field: field, selection)))
    splicedBytes += selection.size
  }

  /// Appends already encoded fields, without copying them.
  mutating func splice(_ fields: [UInt8]) {
    splices.append(DeferredInsertion(offset: bytes.count, content: .fields(fields)))
    splicedBytes += fields.count
  }

  /// Returns the size of `number` as a varint.
  static func size(of number: UInt64) -> Int { (70 - (number | 1).leadingZeroBitCount) / 7 }

  private mutating func append(_ number: UInt64) {
    var rest = number
    while rest > 127 {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 128)
      rest >>= 7
    }
    bytes.append(UInt8(rest))
  }
}
