package import ClientProtocol
package import JSONText
package import RaftTypes

/// A type in the OpenAPI document.
package indirect enum JSONSchema: Sendable {
  /// A type of JSON Schema, or a component of the document.
  case named(String)
  case nullable(JSONSchema)
  case array(JSONSchema)
  /// The name of a member that may be absent ends with a question mark.
  case object([(name: String, type: JSONSchema)])
}

/// A value that the administrative API sends.
package protocol JSONValue: Sendable {
  static var schema: JSONSchema { get }
  func writeJSON(to json: inout JSONWriter)
}

/// A value that the client also reads.
package protocol ParsedJSONValue: JSONValue {
  static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self
}

extension String: ParsedJSONValue {
  package static var schema: JSONSchema { .named("string") }
  package func writeJSON(to json: inout JSONWriter) { json.value(self) }
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    try scanner.readString()
  }
}

extension Bool: ParsedJSONValue {
  package static var schema: JSONSchema { .named("boolean") }
  package func writeJSON(to json: inout JSONWriter) { json.value(self) }
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    try scanner.readBool()
  }
}

extension Int: ParsedJSONValue {
  package static var schema: JSONSchema { .named("integer") }
  package func writeJSON(to json: inout JSONWriter) { json.value(self) }
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    try scanner.readInt()
  }
}

extension Optional: JSONValue where Wrapped: JSONValue {
  package static var schema: JSONSchema { .nullable(Wrapped.schema) }
  package func writeJSON(to json: inout JSONWriter) {
    if let self { self.writeJSON(to: &json) } else { json.null() }
  }
}

extension Optional: ParsedJSONValue where Wrapped: ParsedJSONValue {
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    try scanner.readNull() ? nil : try Wrapped.readJSON(from: &scanner)
  }
}

extension Array: JSONValue where Element: JSONValue {
  package static var schema: JSONSchema { .array(Element.schema) }
  package func writeJSON(to json: inout JSONWriter) {
    json.beginArray()
    for element in self { element.writeJSON(to: &json) }
    json.endArray()
  }
}

extension Array: ParsedJSONValue where Element: ParsedJSONValue {
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    var elements: [Element] = []
    try scanner.beginArray()
    while try scanner.nextElement() { elements.append(try .readJSON(from: &scanner)) }
    return elements
  }
}

/// A value that is written as an unsigned integer.
package protocol JSONNumber: ParsedJSONValue {
  associatedtype Number: FixedWidthInteger & UnsignedInteger
  var number: Number { get }
  init(_ number: Number)
}

extension JSONNumber {
  package static var schema: JSONSchema { .named("integer") }
  package func writeJSON(to json: inout JSONWriter) { json.value(UInt64(number)) }
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    let start = scanner.offset
    guard let number = Number(exactly: try scanner.readUInt64()) else {
      throw .expected("a number up to \(Number.max)", at: start)
    }
    return Self(number)
  }
}

extension UInt64: JSONNumber { package var number: UInt64 { self } }
extension UInt32: JSONNumber { package var number: UInt32 { self } }
extension NodeID: JSONNumber { package static var schema: JSONSchema { .named("ID") } }
extension Term: JSONNumber {}
extension LogIndex: JSONNumber {}
extension Revision: JSONNumber {}
extension FeatureLevel: JSONNumber {}

/// An enumeration that is written by name.
package protocol JSONName: JSONValue, RawRepresentable<String> {}

extension JSONName {
  package static var schema: JSONSchema { .named("string") }
  package func writeJSON(to json: inout JSONWriter) { json.value(rawValue) }
}

package protocol ParsedJSONName: JSONName, ParsedJSONValue {
  /// What a name from a newer server is read as.
  static var unrecognized: Self { get }
}

extension ParsedJSONName {
  package static func readJSON(from scanner: inout JSONScanner) throws(JSONError) -> Self {
    Self(rawValue: try scanner.readString()) ?? unrecognized
  }
}
