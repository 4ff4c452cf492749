internal import JSONText
internal import NetworkTypes

// In the API, the first balancer's fields are members of the address's object, and `balancers`
// lists the others. No value appears twice, so a client can change any member and send the object
// back. A request may also put all of them in the list.
extension ServiceAddressDefinition {
  /// The name of a balancer's field in the address's object.
  package static func flatKey(_ key: String) -> String { key == "name" ? "balancer_name" : key }

  /// - Parameter nested: Whether `balancers` also lists the first balancer.
  package func json(nested: Bool = false) -> String {
    var members = jsonMembers()
    var listed = balancers[...]
    if !nested, let first = listed.popFirst() { members += first.jsonMembers(key: Self.flatKey) }
    if !listed.isEmpty {
      let objects = listed.map { "{" + $0.jsonMembers().joined(separator: ",") + "}" }
      members.append(#""balancers":[\#(objects.joined(separator: ","))]"#)
    }
    return "{" + members.joined(separator: ",") + "}"
  }

  /// - Parameter keepingUnknown: Whether to keep unknown fields and values instead of rejecting
  ///   them, as a client must for a newer server.
  package init(json: ArraySlice<UInt8>, keepingUnknown: Bool = false) throws(ValidationError) {
    self.init("")
    var first = Balancer(port: 0)
    try Self.forEachMember(of: json) { key, value throws(ValidationError) in
      if key == "balancers" {
        balancers = try Self.readBalancers(value, keepingUnknown: keepingUnknown)
      } else if let field = Balancer.fields.first(where: { Self.flatKey($0.key) == key }) {
        try first.read(field.key, value, keepingUnknown: keepingUnknown)
      } else if keepingUnknown || Self.fields.contains(where: { $0.key == key }) {
        try read(key, value, keepingUnknown: keepingUnknown)
      } else {
        let others = ["balancers"] + Balancer.fields.map { Self.flatKey($0.key) }
        throw Self.unknownField(key, others: others)
      }
      if key == "port" { try require(first.port > 0, key, "must be \(UInt16.expectedText)") }
    }
    if first != Balancer(port: 0) { balancers.insert(first, at: 0) }
  }

  /// Visits the key and the text of each duration in a valid definition, balancers included.
  package static func forEachDuration(in json: ArraySlice<UInt8>, _ body: (String, String) -> Void)
    throws
  {
    var scanner = JSONScanner(json)
    try scanner.beginObject()
    while let key = try scanner.nextMember() {
      let kind =
        fields.first { $0.key == key }?.kind ?? Balancer.fields.first { $0.key == key }?.kind
      if kind == .duration {
        body(key, try scanner.readString())
      } else if key == "balancers" {
        try scanner.beginArray()
        while try scanner.nextElement() { try forEachDuration(in: try scanner.skipValue(), body) }
      } else {
        _ = try scanner.skipValue()
      }
    }
  }

  private static func readBalancers(_ json: ArraySlice<UInt8>, keepingUnknown: Bool)
    throws(ValidationError) -> [Balancer]
  {
    let limit = keepingUnknown ? Int.max : PortForwardingRule.maxPerAddress
    var (scanner, objects) = (JSONScanner(json), [ArraySlice<UInt8>]())
    do {
      try scanner.beginArray()
      while objects.count <= limit, try scanner.nextElement() {
        objects.append(try scanner.skipValue())
      }
    } catch { throw ValidationError("balancers", "balancers must be a list of objects") }
    try require(objects.count <= limit, "balancers", balancerLimitRule)
    return try objects.enumerated().map { index, object throws(ValidationError) in
      var balancer = Balancer(port: 0)
      do throws(ValidationError) {
        try forEachMember(of: object) { key, value throws(ValidationError) in
          try balancer.read(key, value, keepingUnknown: keepingUnknown)
        }
      } catch { throw error.inBalancer(index) }
      return balancer
    }
  }

  private static func forEachMember(
    of json: ArraySlice<UInt8>, _ body: (String, ArraySlice<UInt8>) throws(ValidationError) -> Void
  ) throws(ValidationError) {
    var scanner = JSONScanner(json)
    do {
      try scanner.beginObject()
      while let key = try scanner.nextMember() { try body(key, try scanner.skipValue()) }
      try scanner.finish()
    } catch { throw error as? ValidationError ?? ValidationError("", "\(error)") }
  }
}

extension DefinitionRecord {
  /// The unknown members come first, so that a value which the caller has set overrides them.
  fileprivate func jsonMembers(key: (String) -> String = { $0 }) -> [String] {
    unknownMembers
      + Self.fields.compactMap { field in
        let items = field.items(self)
        guard !items.isEmpty else { return nil }
        let isLiteral = field.kind == .number || field.kind == .flag
        let value = (isLiteral ? items : items.map(quoted)).joined(separator: ",")
        return quoted(key(field.key)) + ":" + (field.isList ? "[\(value)]" : value)
      }
  }

  fileprivate mutating func read(_ key: String, _ json: ArraySlice<UInt8>, keepingUnknown: Bool)
    throws(DefinitionError)
  {
    do throws(DefinitionError) {
      guard let field = Self.fields.first(where: { $0.key == key }) else {
        throw Self.unknownField(key)
      }
      try field.set(try field.readItems(json), in: &self)
    } catch {
      guard keepingUnknown else { throw error }
      unknownMembers.append(quoted(key) + ":" + String(decoding: json, as: UTF8.self))
    }
  }
}

extension DefinitionField {
  fileprivate func readItems(_ json: ArraySlice<UInt8>) throws(DefinitionError) -> [String] {
    var scanner = JSONScanner(json)
    func item() throws(JSONError) -> String {
      switch kind {
      case .number: String(try scanner.readUInt64())
      case .flag: String(try scanner.readBool())
      case .text, .duration, .choice: try scanner.readString()
      }
    }
    do {
      guard let maxItems else { return [try item()] }
      var items: [String] = []
      try scanner.beginArray()
      while items.count <= maxItems, try scanner.nextElement() { items.append(try item()) }
      return items
    } catch {
      let type = kind == .number ? "whole number" : kind == .flag ? "boolean" : "string"
      throw DefinitionError(key, "\(key) must be a \(isList ? "list of \(type)s" : type)")
    }
  }
}

private func quoted(_ text: String) -> String {
  var writer = JSONWriter()
  writer.value(text)
  return String(decoding: writer.bytes, as: UTF8.self)
}
