/// Appends values to a growing buffer. Integers are written in little-endian order.
public struct ByteWriter: Sendable {
  /// The bytes written so far.
  public private(set) var bytes: [UInt8]

  /// - Parameter capacity: the number of bytes to reserve initially. The buffer grows as needed.
  public init(capacity: Int = 0) {
    bytes = []
    if capacity > 0 { bytes.reserveCapacity(capacity) }
  }

  @inlinable public var count: Int { bytes.count }

  public mutating func write(_ value: UInt8) { bytes.append(value) }
  public mutating func write(_ value: UInt16) { append(value.littleEndian) }
  public mutating func write(_ value: UInt32) { append(value.littleEndian) }
  public mutating func write(_ value: UInt64) { append(value.littleEndian) }
  public mutating func write(_ value: Bool) { bytes.append(value ? 1 : 0) }

  /// Appends the bytes without a length prefix.
  public mutating func write(raw: Bytes) { bytes.append(contentsOf: raw) }

  /// Appends the bytes without a length prefix.
  public mutating func write(raw: [UInt8]) { bytes.append(contentsOf: raw) }

  /// Appends the bytes without a length prefix.
  public mutating func write(raw: UnsafeRawBufferPointer) { bytes.append(contentsOf: raw) }

  /// Appends the bytes with a 32-bit length prefix.
  public mutating func write(sized: [UInt8]) { write(sized: sized[...]) }

  /// Appends the bytes with a 32-bit length prefix. This method is deliberately not generic over
  /// collections, so that it copies the bytes in bulk even when it is called from another module.
  public mutating func write(sized: Bytes) {
    write(length: sized.count)
    bytes.append(contentsOf: sized)
  }

  /// Appends the text as UTF-8 with a 32-bit length prefix.
  public mutating func write(text: String) { write(sized: Array(text.utf8)) }

  /// Appends the bytes with a 32-bit length prefix.
  public mutating func write(sized: UnsafeRawBufferPointer) {
    write(length: sized.count)
    bytes.append(contentsOf: sized)
  }

  /// Appends a one-byte presence flag and, if `value` is not nil, encodes it with `body`.
  public mutating func write<Value>(
    optional value: Value?, _ body: (inout ByteWriter, Value) -> Void
  ) {
    write(value != nil)
    if let value { body(&self, value) }
  }

  /// Appends `count` zero bytes.
  public mutating func write(zeros count: Int) {
    bytes.append(contentsOf: repeatElement(0, count: count))
  }

  /// Lets `body` overwrite `count` bytes that were written before.
  public mutating func patch(
    _ count: Int, at offset: Int, _ body: (UnsafeMutableRawBufferPointer) -> Void
  ) {
    precondition(
      offset >= 0 && count >= 0 && offset + count <= bytes.count,
      "ByteWriter.patch: outside the buffer")
    bytes.withUnsafeMutableBytes {
      body(UnsafeMutableRawBufferPointer(rebasing: $0[offset..<offset + count]))
    }
  }

  /// Removes what was written after the first `count` bytes; the buffer stays allocated.
  public mutating func truncate(to count: Int) {
    precondition(count <= bytes.count, "ByteWriter.truncate: \(count) of \(bytes.count) bytes")
    if count == 0 {
      bytes.removeAll(keepingCapacity: true)
    } else {
      bytes.removeLast(bytes.count - count)
    }
  }

  /// Overwrites four bytes that were written before, for lengths and checksums known only
  /// afterwards.
  public mutating func patch(_ value: UInt32, at offset: Int) {
    patch(4, at: offset) { $0.storeBytes(of: value.littleEndian, as: UInt32.self) }
  }

  private mutating func write(length: Int) {
    precondition(length <= UInt32.max, "ByteWriter: \(length) bytes exceed a 32-bit length")
    write(UInt32(length))
  }

  private mutating func append<Value: FixedWidthInteger>(_ value: Value) {
    withUnsafeBytes(of: value) { bytes.append(contentsOf: $0) }
  }
}
