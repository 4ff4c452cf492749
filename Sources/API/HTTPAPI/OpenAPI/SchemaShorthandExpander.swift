internal import ClientProtocol
internal import ClusterHealth

/// Expands the shorthand of `schemas.json` to JSON Schema.
///
/// A string is a type: `string`, `integer`, `number`, `boolean`, `null`, the name of another type,
/// `T[]` for an array, or `T|U` for alternatives. `[T]` is an array of an inline type.
/// In an object:
///
/// - `"name": T` is a required field, and `"name?": T` an optional one.
/// - `"name": "bytes"` is a string `name`, or Base64 in `name_b64`.
/// - `"...": "T"` includes the members of the type `T`.
/// - `"$": T` is a type that the other members refine.
/// - `"$keyword": value` is a JSON Schema keyword, copied as it is.
struct SchemaShorthandExpander {
  /// Whether a schema describes a request or a response. Request schemas forbid unknown fields;
  /// response schemas allow them, because later releases may add fields.
  enum RequestOrResponse { case request, response }

  private let requests: JSONTree
  private let responses: JSONTree

  /// The schemas of the API's enums, generated from the Swift types so that new cases are included
  /// automatically.
  private static let enumerations: [JSONTree.Member] = [
    ("ErrorCode", cases(of: ClientError.Code.self)),
    ("Outcome", cases(of: ClientError.Outcome.self)),
    ("RaftRole", cases(of: NodeStatus.Role.self)),
    ("Standing", cases(of: MemberStatus.self)),
    ("VIPMode", cases(of: VIPReport.Mode.self)),
    ("VIPTier", cases(of: FencingTier.self)),
    ("AddressPolicy", cases(of: ServiceAddress.Policy.self)),
    ("AddressReason", cases(of: AssignmentReason.self)),
    ("AddressHealth", cases(of: ServiceHealth.State.self)),
    ("AddressPin", cases(of: AddressPinState.self)),
    ("AddressState", cases(of: ServiceAddressCondition.State.self)),
    ("Verdict", cases(of: ClusterAssessment.Verdict.self)),
    ("Availability", cases(of: ClusterAssessment.Availability.self)),
  ]

  init(requests: JSONTree, responses: JSONTree) {
    (self.requests, self.responses) = (requests, responses)
  }

  /// The named types, for `components.schemas`.
  func components() throws(OpenAPIError) -> JSONTree {
    var all = Self.enumerations
    for (name, type) in requests.members { all.append((name, try expand(type, .request))) }
    for (name, type) in responses.members { all.append((name, try expand(type, .response))) }
    return .object(all)
  }

  /// The JSON Schema of `type`.
  func expand(_ type: JSONTree, _ direction: RequestOrResponse) throws(OpenAPIError) -> JSONTree {
    switch type {
    case .string(let name): return try expand(name[...])
    case .array(let items) where items.count == 1:
      return ["type": "array", "items": try expand(items[0], direction)]
    case .object: return try expand(try flatten(type), direction)
    case .array, .literal: throw OpenAPIError("\(type.formatted()) is not a type")
    }
  }

  private func expand(_ name: Substring) throws(OpenAPIError) -> JSONTree {
    if name.contains("|") {
      return ["anyOf": .array(try name.split(separator: "|").map(expand))]
    }
    if name.hasSuffix("[]") { return ["type": "array", "items": try expand(name.dropLast(2))] }
    switch String(name) {
    case "integer": return ["type": "integer", "format": "int64"]
    case "string", "number", "boolean", "null": return ["type": .string(String(name))]
    case let name:
      guard definition(of: name) != nil else { throw OpenAPIError("type \(name) is not defined") }
      return ["$ref": .string("#/components/schemas/\(name)")]
    }
  }

  private func expand(
    _ members: [JSONTree.Member], _ direction: RequestOrResponse
  ) throws(OpenAPIError) -> JSONTree {
    let fields = members.filter { !$0.name.hasPrefix("$") }
    var schema = fields.isEmpty ? [:] : try object(with: fields, direction)
    for (name, value) in members where name.hasPrefix("$") {
      if name == "$" {
        schema = try expand(value, direction)
      } else {
        schema[String(name.dropFirst())] = value
      }
    }
    return schema
  }

  private func object(
    with fields: [JSONTree.Member], _ direction: RequestOrResponse
  ) throws(OpenAPIError) -> JSONTree {
    var properties: JSONTree = [:]
    var (required, choices): ([JSONTree], [JSONTree]) = ([], [])
    for (label, type) in fields {
      let isRequired = !label.hasSuffix("?")
      let name = isRequired ? label : String(label.dropLast())
      if type.text == "bytes" {
        properties[name] = try expand("string"[...])
        properties[name + "_b64"] = try expand("Base64"[...])
        let forms: [JSONTree] = [name, name + "_b64"].map { ["required": .array([.string($0)])] }
        if isRequired { choices.append(["anyOf": .array(forms)]) }
      } else {
        properties[name] = try expand(type, direction)
        if isRequired { required.append(.string(name)) }
      }
    }
    var schema: JSONTree = ["type": "object", "properties": properties]
    if !required.isEmpty { schema["required"] = .array(required) }
    if !choices.isEmpty { schema["allOf"] = .array(choices) }
    if direction == .request { schema["additionalProperties"] = .literal("false") }
    return schema
  }

  private func flatten(_ object: JSONTree) throws(OpenAPIError) -> [JSONTree.Member] {
    var members: [JSONTree.Member] = []
    for member in object.members {
      if member.name != "..." {
        members.append(member)
      } else if let included = member.value.text.flatMap(definition) {
        members += try flatten(included)
      } else {
        throw OpenAPIError("type \(member.value.formatted()) is not defined")
      }
    }
    return members
  }

  private func definition(of name: String) -> JSONTree? {
    requests[name] ?? responses[name] ?? JSONTree.object(Self.enumerations)[name]
  }

  private static func cases<Cases: CaseIterable & RawRepresentable<String>>(
    of _: Cases.Type
  ) -> JSONTree {
    ["type": "string", "enum": .array(Cases.allCases.map { .string($0.rawValue) })]
  }
}
