extension ServiceAddressDefinition {
  /// Why a definition is invalid.
  public struct ValidationError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The field's name in JSON. Empty if the document itself is malformed.
    public let field: String
    /// The index in `balancers`, if the field is a balancer's.
    public package(set) var balancer: Int?
    /// A sentence that names the field and the cause.
    public let message: String

    public var description: String { (balancer.map { "balancer \($0 + 1): " } ?? "") + message }

    init(_ field: String, _ message: String) { (self.field, self.message) = (field, message) }

    func inBalancer(_ index: Int) -> Self {
      var error = self
      error.balancer = index
      return error
    }
  }
}

package typealias DefinitionError = ServiceAddressDefinition.ValidationError

/// - Parameter rule: The rest of a sentence that starts with the field's name.
func require(_ condition: Bool, _ field: String, _ rule: @autoclosure () -> String)
  throws(DefinitionError)
{
  guard condition else { throw DefinitionError(field, "\(field) \(rule())") }
}

func parse<Value>(_ text: String, _ field: String, as expected: String, _ read: (String) -> Value?)
  throws(DefinitionError) -> Value
{
  guard let value = read(text) else {
    throw DefinitionError(field, "\(field) must be \(expected), not \(excerpt(text))")
  }
  return value
}

/// Quotes untrusted text for an error message.
func excerpt(_ text: String) -> String {
  String(text.unicodeScalars.prefix(Limits.quotedCharacters)).debugDescription
}
