internal import BinaryCodec

/// Reads a protobuf message field by field. A message may come from anybody: whatever is wrong with
/// it is an error, and nothing is believed of a length before the bytes are there.
struct FieldReader {
  /// A field's number, and its value as it stands on the wire.
  struct Field {
    enum Value {
      case number(UInt64)
      case bytes(Bytes)
      /// Of four or eight bytes: no field here has that form.
      case fixed
    }

    let number: Int
    let value: Value
  }

  private var rest: Bytes

  init(_ message: Bytes) { rest = message }

  /// The next field; nil at the end. Unknown fields come, too, and are for the caller to pass over.
  mutating func next() throws(Status) -> Field? {
    guard !rest.isEmpty else { return nil }
    let tag = try readNumber()
    guard tag >> 3 > 0, tag >> 3 < 1 << 29 else { throw .malformed("illegal tag") }
    let value: Field.Value
    switch tag & 7 {
    case 0: value = .number(try readNumber())
    case 1:
      _ = try take(8)
      value = .fixed
    case 2: value = .bytes(try take(try readNumber()))
    case 5:
      _ = try take(4)
      value = .fixed
    case _: throw .malformed("wire type \(tag & 7)")
    }
    return Field(number: Int(tag >> 3), value: value)
  }

  private mutating func take(_ count: UInt64) throws(Status) -> Bytes {
    guard count <= UInt64(rest.count) else { throw .malformed("unexpected end") }
    let bytes = rest.prefix(Int(count))
    rest = rest[bytes.endIndex...]
    return bytes
  }

  private mutating func readNumber() throws(Status) -> UInt64 {
    var number: UInt64 = 0
    for shift in stride(from: UInt64(0), through: 63, by: 7) {
      guard let byte = rest.first else { throw .malformed("unexpected end") }
      rest = rest.dropFirst()
      // The tenth byte has one bit left.
      guard shift < 63 || byte <= 1 else { throw .malformed("integer overflow") }
      number |= UInt64(byte & 127) << shift
      if byte < 128 { return number }
    }
    throw .malformed("integer overflow")
  }
}

extension FieldReader.Field {
  func uint64() throws(Status) -> UInt64 {
    guard case .number(let number) = value else { throw wrongForm }
    return number
  }

  func int64() throws(Status) -> Int64 { Int64(bitPattern: try uint64()) }

  func bool() throws(Status) -> Bool { try uint64() != 0 }

  /// Of an enumeration; what does not fit is nobody's value.
  func choice() throws(Status) -> Int { Int(truncatingIfNeeded: try int64()) }

  func bytes() throws(Status) -> Bytes {
    guard case .bytes(let bytes) = value else { throw wrongForm }
    return bytes
  }

  func text() throws(Status) -> String {
    guard let text = String(validating: try bytes(), as: UTF8.self) else {
      throw .malformed("string field contains invalid UTF-8")
    }
    return text
  }

  private var wrongForm: Status { .malformed("wrong wire type of field \(number)") }
}

/// A message that clients send.
protocol RequestMessage {
  /// As it is when no field comes.
  init()
  /// Takes one field; those that it does not know are passed over.
  mutating func take(_ field: FieldReader.Field) throws(Status)
}

extension RequestMessage {
  init(_ message: Bytes) throws(Status) {
    self.init()
    var reader = FieldReader(message)
    while let field = try reader.next() { try take(field) }
  }
}
