internal import BinaryCodec
internal import JSONText

extension MessageForm {
  /// The message that a JSON document stands for. Unknown members are passed over.
  func message(from json: inout JSONScanner) throws(JSONFault) -> [UInt8] {
    var writer = FieldWriter()
    try read(&json, into: &writer)
    return writer.bytes
  }

  private func read(_ json: inout JSONScanner, into writer: inout FieldWriter) throws(JSONFault) {
    try json.beginObject()
    while let name = try json.nextMember() {
      guard let field = self[name] else {
        try json.skipValue()
        continue
      }
      if try json.readNull() { continue }
      guard field.isRepeated else {
        try field.read(&json, into: &writer)
        continue
      }
      try json.beginArray()
      while try json.nextElement() { try field.read(&json, into: &writer) }
    }
  }
}

extension MessageForm.Field {
  fileprivate func read(
    _ json: inout JSONScanner, into writer: inout FieldWriter
  ) throws(JSONFault) {
    switch kind {
    case .bytes: writer.writeElement(number, try json.readAnyBase64())
    case .text: writer.writeElement(number, try json.readBytes())
    case .signed: writer.writeElement(number, UInt64(bitPattern: Int64(try json.readInt())))
    case .unsigned, .short: writer.writeElement(number, try json.readUInt64())
    case .flag: writer.writeElement(number, try json.readBool() ? UInt64(1) : 0)
    case .choice(let names):
      guard try json.peek() == .string else {
        return writer.writeElement(number, UInt64(bitPattern: Int64(try json.readInt())))
      }
      let (at, name) = (json.offset, try json.readString())
      guard let choice = names.firstIndex(where: { "\($0)" == name }) else {
        throw .expected("a valid value for '\(self.name)'", at: at)
      }
      writer.writeElement(number, UInt64(choice))
    case .message(let form):
      writer.writeElement(number, try form().message(from: &json)[...])
    }
  }
}

extension JSONScanner {
  /// In the standard alphabet or that of addresses, with its padding or without.
  fileprivate mutating func readAnyBase64() throws(JSONFault) -> Bytes {
    _ = try peek()
    let (start, text) = (offset, try readBytes())
    if let bytes = Base64.decode(text) { return bytes[...] }
    var plain = text.filter { $0 != UInt8(ascii: "=") }
    for place in plain.indices {
      if plain[place] == UInt8(ascii: "-") { plain[place] = UInt8(ascii: "+") }
      if plain[place] == UInt8(ascii: "_") { plain[place] = UInt8(ascii: "/") }
    }
    while plain.count % 4 != 0 { plain.append(UInt8(ascii: "=")) }
    guard let bytes = Base64.decode(plain[...]) else { throw .expected("Base64", at: start) }
    return bytes[...]
  }
}
