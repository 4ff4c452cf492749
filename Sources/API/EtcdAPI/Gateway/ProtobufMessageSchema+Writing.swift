internal import BinaryCodec
internal import JSONText

extension ProtobufMessageSchema {
  /// Writes a protobuf message as JSON. Fields absent from the message are omitted, which clients
  /// rely on.
  func write(_ message: Bytes, to json: inout JSONWriter) throws(GRPCStatus) {
    json.beginObject()
    var reader = ProtobufReader(message)
    // The elements of a repeated field are assumed to be contiguous.
    var openArrayField: Int?
    while let field = try reader.next() {
      guard let schema = self[field.number] else { continue }
      if let last = openArrayField, last != field.number {
        json.endArray()
        openArrayField = nil
      }
      if openArrayField == nil {
        json.name(schema.name)
        if schema.isRepeated {
          json.beginArray()
          openArrayField = field.number
        }
      }
      try schema.write(field, to: &json)
    }
    if openArrayField != nil { json.endArray() }
    json.endObject()
  }
}

extension ProtobufMessageSchema.Field {
  fileprivate func write(
    _ field: ProtobufReader.Field, to json: inout JSONWriter
  ) throws(GRPCStatus) {
    switch kind {
    case .bytes: json.value(text: Base64.encoded(try field.bytes())[...])
    case .string: json.value(try field.text())
    // 64-bit integers are written as strings, because most JSON parsers would round them.
    case .int64: json.value("\(try field.int64())")
    case .uint64: json.value("\(try field.uint64())")
    case .uint32: json.value(try field.uint64())
    case .bool: json.value(try field.bool())
    case .enumeration(let names):
      let index = try field.enumValue()
      if names.indices.contains(index) {
        json.value("\(names[index])")
      } else {
        json.value(index)
      }
    case .message(let schema): try schema().write(try field.bytes(), to: &json)
    }
  }
}
