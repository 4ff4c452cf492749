package import JSONText

/// One row of a field table: a member of a JSON object, for the writer, the parser and the schema.
package struct JSONField<Record: Sendable>: Sendable {
  let name: StaticString
  private(set) var schema: JSONSchema
  private(set) var mayBeAbsent = true
  let write: @Sendable (Record, inout JSONWriter) -> Void
  /// Nil for a member that is derived from the others.
  var read: (@Sendable (inout Record, inout JSONScanner) throws(JSONError) -> Void)?

  init(
    _ name: StaticString, schema: JSONSchema,
    write: @escaping @Sendable (Record, inout JSONWriter) -> Void
  ) {
    (self.name, self.schema, self.write) = (name, schema, write)
  }

  /// A derived member, which is left out if `get` returns nil.
  init<Value: JSONValue>(optional name: StaticString, get: @escaping @Sendable (Record) -> Value?) {
    self.init(name, schema: Value.schema) { record, json in
      guard let value = get(record) else { return }
      json.name(name)
      value.writeJSON(to: &json)
    }
  }

  init<Value: JSONValue>(_ name: StaticString, get: @escaping @Sendable (Record) -> Value) {
    self.init(optional: name) { Value?.some(get($0)) }
    mayBeAbsent = false
  }

  init<Value: ParsedJSONValue>(
    _ name: StaticString, _ path: any WritableKeyPath<Record, Value> & Sendable
  ) {
    self = Self(name) { $0[keyPath: path] }.parsed { $0[keyPath: path] = $1 }
  }

  /// A member that is left out, not null, while the property is nil.
  init<Value: ParsedJSONValue>(
    optional name: StaticString, _ path: any WritableKeyPath<Record, Value?> & Sendable
  ) {
    self = Self(optional: name) { $0[keyPath: path] }.parsed { $0[keyPath: path] = $1 }
  }

  func parsed<Value: ParsedJSONValue>(_ set: @escaping @Sendable (inout Record, Value) -> Void)
    -> Self
  {
    var field = self
    field.read = { record, scanner throws(JSONError) in set(&record, try .readJSON(from: &scanner))
    }
    return field
  }

  /// Names a type of the OpenAPI document that is narrower than the value's own.
  func typed(_ name: String) -> Self {
    var field = self
    field.schema = .named(name)
    return field
  }
}

/// An object whose writer and schema are derived from its field table.
package protocol JSONRecord: JSONValue {
  static var fields: [JSONField<Self>] { get }
}

extension JSONRecord {
  package static var schema: JSONSchema { objectSchema }

  package static var objectSchema: JSONSchema {
    .object(fields.map { ("\($0.name)\($0.mayBeAbsent ? "?" : "")", $0.schema) })
  }

  package func writeJSON(to json: inout JSONWriter) {
    json.beginObject()
    for field in Self.fields { field.write(self, &json) }
    json.endObject()
  }
}

/// A record whose parser is derived from its table too. It skips the members of newer servers.
package protocol ParsedJSONRecord: JSONRecord, ParsedJSONValue {
  /// The value of an object without members.
  static var blank: Self { get }
}

extension ParsedJSONRecord {
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    var record = blank
    try scanner.beginObject()
    while let name = try scanner.nextMember() {
      let read = fields.first { field in field.name.withUTF8Buffer(name.utf8.elementsEqual) }?.read
      if let read { try read(&record, &scanner) } else { try scanner.skipValue() }
    }
    return record
  }
}
