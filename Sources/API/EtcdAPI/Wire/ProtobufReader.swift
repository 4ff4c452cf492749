internal import BinaryCodec

/// Reads a protobuf message field by field. The input is untrusted: malformed data throws, and
/// every length is checked against the remaining bytes.
struct ProtobufReader {
  /// A field's number and raw wire value.
  struct Field {
    enum Value {
      case number(UInt64)
      case bytes(Bytes)
      /// A fixed32 or fixed64 value, which no supported message uses.
      case fixed
    }

    let number: Int
    let value: Value
  }

  private var rest: Bytes

  init(_ message: Bytes) { rest = message }

  /// Returns the next field, or nil at the end. Unknown fields are returned too, for the caller to
  /// skip.
  mutating func next() throws(GRPCStatus) -> Field? {
    guard !rest.isEmpty else { return nil }
    let tag = try readVarint()
    guard tag >> 3 > 0, tag >> 3 < 1 << 29 else { throw .malformed("illegal tag") }
    let value: Field.Value
    switch tag & 7 {
    case 0: value = .number(try readVarint())
    case 1:
      _ = try readBytes(8)
      value = .fixed
    case 2: value = .bytes(try readBytes(try readVarint()))
    case 5:
      _ = try readBytes(4)
      value = .fixed
    case _: throw .malformed("wire type \(tag & 7)")
    }
    return Field(number: Int(tag >> 3), value: value)
  }

  /// Describes the first field of `input`, whose payload need not be there yet.
  /// - Returns: The field number, the bytes before any length-delimited payload, and the payload's
  ///   size (0 for a varint field).
  static func header(of input: Bytes) throws(GRPCStatus) -> (
    number: Int, bytes: Int, payloadBytes: Int
  ) {
    var reader = ProtobufReader(input)
    let tag = try reader.readVarint()
    guard tag & 7 == 0 || tag & 7 == 2 else { throw .malformed("wire type \(tag & 7)") }
    let number = try reader.readVarint()
    return (
      Int(tag >> 3), input.count - reader.rest.count, tag & 7 == 2 ? Int(clamping: number) : 0
    )
  }

  private mutating func readBytes(_ count: UInt64) throws(GRPCStatus) -> Bytes {
    guard count <= UInt64(rest.count) else { throw .malformed("unexpected end") }
    let bytes = rest.prefix(Int(count))
    rest = rest[bytes.endIndex...]
    return bytes
  }

  private mutating func readVarint() throws(GRPCStatus) -> UInt64 {
    var number: UInt64 = 0
    for shift in stride(from: UInt64(0), through: 63, by: 7) {
      guard let byte = rest.first else { throw .malformed("unexpected end") }
      rest = rest.dropFirst()
      // The tenth byte of a 64-bit varint can hold only one bit.
      guard shift < 63 || byte <= 1 else { throw .malformed("integer overflow") }
      number |= UInt64(byte & 127) << shift
      if byte < 128 { return number }
    }
    throw .malformed("integer overflow")
  }
}

extension ProtobufReader.Field {
  func uint64() throws(GRPCStatus) -> UInt64 {
    guard case .number(let number) = value else { throw wrongWireType }
    return number
  }

  func int64() throws(GRPCStatus) -> Int64 { Int64(bitPattern: try uint64()) }

  func bool() throws(GRPCStatus) -> Bool { try uint64() != 0 }

  /// Returns the raw value of an enum field. The caller must check its range.
  func enumValue() throws(GRPCStatus) -> Int { Int(truncatingIfNeeded: try int64()) }

  func bytes() throws(GRPCStatus) -> Bytes {
    guard case .bytes(let bytes) = value else { throw wrongWireType }
    return bytes
  }

  func text() throws(GRPCStatus) -> String {
    guard let text = String(validating: try bytes(), as: UTF8.self) else {
      throw .malformed("string field contains invalid UTF-8")
    }
    return text
  }

  private var wrongWireType: GRPCStatus { .malformed("wrong wire type of field \(number)") }
}

/// A message that clients send.
protocol RequestMessage {
  /// Creates a message with all fields at their default values.
  init()
  /// Decodes one field, ignoring unknown field numbers.
  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus)
}

extension RequestMessage {
  init(_ message: Bytes) throws(GRPCStatus) {
    self.init()
    var reader = ProtobufReader(message)
    while let field = try reader.next() { try decodeField(field) }
  }
}
