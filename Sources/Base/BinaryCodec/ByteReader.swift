/// A failure to decode bytes. The caller must reject the whole message or record and never use part
/// of it.
public enum BinaryDecodingError: Error, Equatable, Sendable {
  /// The input ended in the middle of a value.
  case truncated(needed: Int, available: Int)
  /// A length or count exceeds the limit that the reader set for it.
  case tooLong(length: Int, limit: Int)
  /// An unrecognized code or tag. Either a newer version wrote the data, or the data is corrupt.
  case unknown(String, value: UInt64)
  /// The fields decoded successfully, but their values are invalid or contradict each other.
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

  /// Reads one byte. The methods below read wider integers in little-endian order. All of them
  /// throw `truncated` if too few bytes remain.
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

  /// Reads `count` bytes and returns them as a slice of the input, without copying.
  public mutating func readRaw(_ count: Int) throws(BinaryDecodingError) -> Bytes {
    guard count >= 0, count <= remaining else {
      throw .truncated(needed: count, available: remaining)
    }
    let start = offset
    offset += count
    return bytes[start..<offset]
  }

  /// Reads a 32-bit length prefix and that many bytes, without copying. Throws if the length
  /// exceeds `limit`.
  public mutating func readSized(limit: Int) throws(BinaryDecodingError) -> Bytes {
    let count = Int(try readUInt32())
    guard count <= limit else { throw .tooLong(length: count, limit: limit) }
    return try readRaw(count)
  }

  /// Reads a 32-bit length of at most `limit`, then that many bytes of UTF-8. Throws on invalid
  /// UTF-8.
  public mutating func readText(limit: Int) throws(BinaryDecodingError) -> String {
    let bytes = try readSized(limit: limit)
    guard !bytes.isEmpty else { return "" }
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw .inconsistent("text is not UTF-8")
    }
    return text
  }

  /// Reads a 32-bit item count. Throws if it exceeds `limit`.
  public mutating func readCount(limit: Int) throws(BinaryDecodingError) -> Int {
    let count = Int(try readUInt32())
    guard count <= limit else { throw .tooLong(length: count, limit: limit) }
    return count
  }

  /// Reads a one-byte presence flag and, if it is set, decodes the value with `body`.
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
