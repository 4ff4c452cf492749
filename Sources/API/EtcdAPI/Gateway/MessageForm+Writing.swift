internal import BinaryCodec
internal import JSONText

extension MessageForm {
  /// Writes a message as JSON: what its bytes lack is absent there, too. Clients rely on it.
  func write(_ message: Bytes, to json: inout JSONWriter) throws(Status) {
    json.beginObject()
    var reader = FieldReader(message)
    // The elements of a field stand together.
    var open: Int?
    while let field = try reader.next() {
      guard let form = self[field.number] else { continue }
      if let last = open, last != field.number {
        json.endArray()
        open = nil
      }
      if open == nil {
        json.name(form.name)
        if form.isRepeated {
          json.beginArray()
          open = field.number
        }
      }
      try form.write(field, to: &json)
    }
    if open != nil { json.endArray() }
    json.endObject()
  }
}

extension MessageForm.Field {
  fileprivate func write(
    _ field: FieldReader.Field, to json: inout JSONWriter
  ) throws(Status) {
    switch kind {
    case .bytes: json.value(text: Base64.encoded(try field.bytes())[...])
    case .text: json.value(try field.text())
    // 64 bits as text: most readers of JSON would round them.
    case .signed: json.value("\(try field.int64())")
    case .unsigned: json.value("\(try field.uint64())")
    case .short: json.value(try field.uint64())
    case .flag: json.value(try field.bool())
    case .choice(let names):
      let choice = try field.choice()
      if names.indices.contains(choice) {
        json.value("\(names[choice])")
      } else {
        json.value(choice)
      }
    case .message(let form): try form().write(try field.bytes(), to: &json)
    }
  }
}
