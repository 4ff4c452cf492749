/// The type of a field's value, or of each item of a list.
package enum DefinitionFieldKind: Hashable, Sendable {
  case text, number, flag, duration
  case choice([String])
}

/// One row of a field table: a property, and how it appears in JSON, files, flags and the schema.
package struct DefinitionField<Record: Sendable>: Sendable {
  package let key: String
  package let kind: DefinitionFieldKind
  package let help: String
  package private(set) var isRequired = false
  /// Nil unless the field is a list.
  package private(set) var maxItems: Int?
  package private(set) var defaultText: String?
  /// The fields that are cleared with this one.
  package private(set) var dependents: [String] = []
  /// A type of the OpenAPI document that is narrower than `kind`.
  package private(set) var schemaType: String?
  /// Whether a listed definition leaves the field out while it has its default.
  private(set) var hidesDefault = false
  /// The value as text: empty if unset, and otherwise one item unless the field is a list.
  package let items: @Sendable (Record) -> [String]
  let unset: @Sendable (inout Record) -> Void
  private let assign: @Sendable (inout Record, [String]) throws(DefinitionError) -> Void

  package var isList: Bool { maxItems != nil }

  private init<Value: FieldValue>(
    _ key: String, _ help: String, get: @escaping @Sendable (Record) -> [Value],
    set: @escaping @Sendable (inout Record, [Value]) -> Void
  ) {
    (self.key, self.help, kind) = (key, help, Value.fieldKind)
    items = { get($0).map(\.fieldText) }
    unset = { set(&$0, []) }
    assign = { record, texts throws(DefinitionError) in
      let values = try texts.map { text throws(DefinitionError) in
        try parse(text, key, as: Value.expectedText, Value.init(fieldText:))
      }
      set(&record, values)
    }
  }

  init<Value: FieldValue>(
    _ key: String, _ path: any WritableKeyPath<Record, Value?> & Sendable, _ help: String
  ) {
    self.init(
      key, help, get: { $0[keyPath: path].map { [$0] } ?? [] },
      set: { $0[keyPath: path] = $1.first })
  }

  init<Value: FieldValue>(
    _ key: String, required path: any WritableKeyPath<Record, Value> & Sendable, _ help: String
  ) {
    self.init(
      key, help, get: { [$0[keyPath: path]] },
      set: { if let value = $1.first { $0[keyPath: path] = value } })
    isRequired = true
  }

  init<Value: FieldValue>(
    _ key: String, list path: any WritableKeyPath<Record, [Value]> & Sendable, _ maxItems: Int,
    _ help: String
  ) {
    self.init(key, help, get: { $0[keyPath: path] }, set: { $0[keyPath: path] = $1 })
    self.maxItems = maxItems
  }

  func set(_ texts: [String], in record: inout Record) throws(DefinitionError) {
    if let maxItems {
      try require(texts.count <= maxItems, key, "must list at most \(maxItems) items")
    } else {
      try require(texts.count == 1, key, "must be one value")
    }
    try assign(&record, texts)
  }

  func text(in record: Record) -> String? {
    let items = items(record)
    return items.isEmpty ? nil : items.joined(separator: ",")
  }

  func defaults(to value: some FieldValue) -> Self { with { $0.defaultText = value.fieldText } }
  func clears(_ keys: String...) -> Self { with { $0.dependents = keys } }
  func schema(_ type: String) -> Self { with { $0.schemaType = type } }
  func hidingDefault() -> Self { with { $0.hidesDefault = true } }

  private func with(_ change: (inout Self) -> Void) -> Self {
    var copy = self
    change(&copy)
    return copy
  }
}
