internal import BinaryCodec
internal import JSONText

extension ProtobufMessageSchema {
  /// Converts a JSON document to a protobuf message, ignoring unknown fields.
  /// - Throws: A `JSONError`, or a `GRPCStatus` if the document's lists are too long.
  func message(from json: inout JSONScanner) throws -> [UInt8] {
    var remaining = Limits.commandSteps
    return try message(from: &json, &remaining)
  }

  /// - Parameter remaining: How many more list elements the document may have, at any depth.
  fileprivate func message(from json: inout JSONScanner, _ remaining: inout Int) throws -> [UInt8] {
    var writer = ProtobufWriter()
    try json.beginObject()
    while let name = try json.nextMember() {
      guard let field = self[name] else {
        try json.skipValue()
        continue
      }
      if try json.readNull() { continue }
      guard field.isRepeated else {
        try field.read(&json, into: &writer, &remaining)
        continue
      }
      try json.beginArray()
      while try json.nextElement() {
        if let rejection = field.tooManyElements {
          guard remaining > 0 else { throw rejection }
          remaining -= 1
        }
        try field.read(&json, into: &writer, &remaining)
      }
    }
    return writer.bytes
  }
}

extension ProtobufMessageSchema.Field {
  /// The error for a list that is too long: a transaction's operations, or peer URLs. Nil for watch
  /// filters, which are decoded into flags and so need no limit.
  fileprivate var tooManyElements: GRPCStatus? {
    switch kind {
    case .message: .tooManySteps
    case .string: .badMemberURLs
    case .bytes, .int64, .uint64, .uint32, .bool, .enumeration: nil
    }
  }

  fileprivate func read(
    _ json: inout JSONScanner, into writer: inout ProtobufWriter, _ remaining: inout Int
  ) throws {
    switch kind {
    case .bytes: writer.writeElement(number, try json.readAnyBase64())
    case .string: writer.writeElement(number, try json.readBytes())
    case .int64: writer.writeElement(number, UInt64(bitPattern: Int64(try json.readInt())))
    case .uint64, .uint32: writer.writeElement(number, try json.readUInt64())
    case .bool: writer.writeElement(number, try json.readBool() ? UInt64(1) : 0)
    case .enumeration(let names):
      guard try json.peek() == .string else {
        return writer.writeElement(number, UInt64(bitPattern: Int64(try json.readInt())))
      }
      let (offset, name) = (json.offset, try json.readString())
      guard let index = names.firstIndex(where: { "\($0)" == name }) else {
        throw JSONError.expected("a valid value for '\(self.name)'", at: offset)
      }
      writer.writeElement(number, UInt64(index))
    case .message(let schema):
      writer.writeElement(number, try schema().message(from: &json, &remaining)[...])
    }
  }
}

extension JSONScanner {
  /// Reads standard or URL-safe Base64, with or without padding.
  fileprivate mutating func readAnyBase64() throws(JSONError) -> Bytes {
    _ = try peek()
    let (start, text) = (offset, try readBytes())
    if let bytes = Base64.decode(text) { return bytes[...] }
    var normalized = text.filter { $0 != UInt8(ascii: "=") }
    for index in normalized.indices {
      if normalized[index] == UInt8(ascii: "-") { normalized[index] = UInt8(ascii: "+") }
      if normalized[index] == UInt8(ascii: "_") { normalized[index] = UInt8(ascii: "/") }
    }
    while normalized.count % 4 != 0 { normalized.append(UInt8(ascii: "=")) }
    guard let bytes = Base64.decode(normalized[...]) else { throw .expected("Base64", at: start) }
    return bytes[...]
  }
}
