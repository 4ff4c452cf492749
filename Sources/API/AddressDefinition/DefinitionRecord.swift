/// An address or a balancer, whose fields can be accessed by name.
///
/// A new field needs a property with a row in `fields`, a property in the stored type, and the
/// conversion between the two.
package protocol DefinitionRecord: Sendable {
  static var fields: [DefinitionField<Self>] { get }
  /// The JSON members that only a newer server knows. They are sent back unchanged.
  var unknownMembers: [String] { get set }
}

extension DefinitionRecord {
  /// - Parameter name: With underscores as in JSON, or with dashes as in flags.
  package static func field(_ name: String) throws(DefinitionError) -> DefinitionField<Self> {
    let key = String(name.map { $0 == "-" ? "_" : $0 })
    guard let field = fields.first(where: { $0.key == key }) else { throw unknownField(name) }
    return field
  }

  static func unknownField(_ name: String, others: [String] = []) -> DefinitionError {
    let known = (fields.map(\.key) + others).joined(separator: ", ")
    return DefinitionError(name, "unknown field \(excerpt(name)): expected one of \(known)")
  }

  /// The field's value, with list items separated by commas. Nil if it is unset or unknown.
  package subscript(name: String) -> String? { (try? Self.field(name))?.text(in: self) }

  /// List items are separated by commas.
  package mutating func set(_ name: String, text: String) throws(DefinitionError) {
    let field = try Self.field(name)
    try field.set(field.isList ? text.split(separator: ",").map(String.init) : [text], in: &self)
  }

  package mutating func set(_ name: String, items: [String]) throws(DefinitionError) {
    try Self.field(name).set(items, in: &self)
  }

  /// Restores the default of a field and of its dependents.
  package mutating func clear(_ name: String) throws(DefinitionError) {
    let field = try Self.field(name)
    try require(!field.isRequired, field.key, "is required, so it cannot be cleared")
    field.unset(&self)
    for dependent in field.dependents { try clear(dependent) }
  }

  mutating func removeDefaults(where isIncluded: (DefinitionField<Self>) -> Bool = { _ in true }) {
    for field in Self.fields where isIncluded(field) && field.text(in: self) == field.defaultText {
      field.unset(&self)
    }
  }

  /// Applies the bounds of the text form to values that a program has assigned directly.
  func validateBounds() throws(DefinitionError) {
    var copy = self
    for field in Self.fields {
      let items = field.items(self)
      if !items.isEmpty { try field.set(items, in: &copy) }
    }
  }
}
