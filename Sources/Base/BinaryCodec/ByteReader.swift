/// A failure to decode bytes. The caller must reject the whole message or record and never use part
/// of it.
public enum BinaryDecodingError: Error, Equatable, Sendable {
  /// The bytes end before the value does.
  case truncated(needed: Int, available: Int)
  /// A length or count exceeds the limit that the reader set for it.
  case tooLong(length: Int, limit: Int)
  /// A value that this version does not know; a newer peer or file wrote it, or it is damaged.
  case unknown(String, value: UInt64)
  /// Well-formed parts that contradict each other.
  case inconsistent(String)
  /// Bytes remain after the last value.
  case trailing(Int)
}

/// Decodes values from untrusted bytes. Every read is bounds-checked and throws instead of
/// trapping.
public struct ByteReader: Sendable {
  private let bytes: Bytes
  /// Where the next read starts, as an index of the slice given to `init`.
  public private(set) var offset: Int

  public init(_ bytes: Bytes) {
    self.bytes = bytes
    offset = bytes.startIndex
  }
  public init(_ bytes: [UInt8]) { self.init(bytes[...]) }

  /// The number of unread bytes.
  public var remaining: Int { bytes.endIndex - offset }

  /// The next one, two, four or eight bytes as a little-endian number; throws `truncated` when
  /// there are fewer.
  public mutating func readUInt8() throws(BinaryDecodingError) -> UInt8 { try readInteger() }
  public mutating func readUInt16() throws(BinaryDecodingError) -> UInt16 { try readInteger() }
  public mutating func readUInt32() throws(BinaryDecodingError) -> UInt32 { try readInteger() }
  public mutating func readUInt64() throws(BinaryDecodingError) -> UInt64 { try readInteger() }

  /// Reads 0 or 1. Any other byte is rejected, so that each value has exactly one encoding.
  public mutating func readBool() throws(BinaryDecodingError) -> Bool {
    let byte = try readUInt8()
    guard byte <= 1 else { throw .unknown("flag", value: UInt64(byte)) }
    return byte == 1
  }

  /// The next `count` bytes, sharing the buffer.
  public mutating func readRaw(_ count: Int) throws(BinaryDecodingError) -> Bytes {
    guard count >= 0, count <= remaining else {
      throw .truncated(needed: count, available: remaining)
    }
    let start = offset
    offset += count
    return bytes[start..<offset]
  }

  /// A 32-bit length of at most `limit`, then that many bytes, sharing the buffer.
  public mutating func readSized(limit: Int) throws(BinaryDecodingError) -> Bytes {
    let count = Int(try readUInt32())
    guard count <= limit else { throw .tooLong(length: count, limit: limit) }
    return try readRaw(count)
  }

  /// Reads a 32-bit length of at most `limit`, then that many bytes of UTF-8. Throws on invalid
  /// UTF-8.
  public mutating func readText(limit: Int) throws(BinaryDecodingError) -> String {
    let bytes = try readSized(limit: limit)
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw .inconsistent("text is not UTF-8")
    }
    return text
  }

  /// A 32-bit count of at most `limit` items.
  public mutating func readCount(limit: Int) throws(BinaryDecodingError) -> Int {
    let count = Int(try readUInt32())
    guard count <= limit else { throw .tooLong(length: count, limit: limit) }
    return count
  }

  /// A presence byte, then the value when there is one.
  public mutating func readOptional<Value>(
    _ body: (inout ByteReader) throws(BinaryDecodingError) -> Value
  ) throws(BinaryDecodingError) -> Value? {
    try readBool() ? try body(&self) : nil
  }

  /// Throws if unread bytes remain.
  public func finish() throws(BinaryDecodingError) {
    guard remaining == 0 else { throw .trailing(remaining) }
  }

  private mutating func readInteger<Value: FixedWidthInteger>() throws(BinaryDecodingError) -> Value
  {
    let size = MemoryLayout<Value>.size
    guard remaining >= size else { throw .truncated(needed: size, available: remaining) }
    let byteOffset = offset - bytes.startIndex
    offset += size
    return bytes.withUnsafeBytes {
      Value(littleEndian: $0.loadUnaligned(fromByteOffset: byteOffset, as: Value.self))
    }
  }
}

extension BinaryDecodingError: CustomStringConvertible {
  /// The cause, for an error message.
  public var description: String {
    switch self {
    case .truncated(let needed, let available):
      "truncated data: \(needed) bytes expected, \(available) left"
    case .tooLong(let length, let limit): "length \(length) exceeds the limit of \(limit)"
    case .unknown(let what, let value): "unknown \(what) (\(value))"
    case .inconsistent(let what): "inconsistent data: \(what)"
    case .trailing(let count): "\(count) unexpected bytes at the end"
    }
  }
}
