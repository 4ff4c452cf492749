internal import AddressDefinition
internal import NetworkTypes

/// The request types of service addresses in schema shorthand, generated from the field tables.
enum AddressSchemas {
  static var all: [JSONTree.Member] {
    let balancer = ServiceAddressDefinition.Balancer.fields
    let flat = balancer.map { (ServiceAddressDefinition.flatKey($0.key) + "?", $0.member.value) }
    let list: JSONTree = [
      "$": "Balancer[]", "$maxItems": .literal("\(PortForwardingRule.maxPerAddress)"),
      "$description": "Balancers in addition to the one that this object's `port` defines, if any.",
    ]
    let address = ServiceAddressDefinition.fields.map(\.member) + flat + [("balancers?", list)]
    return [("ServiceAddress", .object(address)), ("Balancer", .object(balancer.map(\.member)))]
  }
}

extension DefinitionField {
  fileprivate var member: JSONTree.Member {
    let type =
      switch kind {
      case .text, .choice: "string"
      case .number: "UInt64"
      case .flag: "boolean"
      case .duration: "Duration"
      }
    var schema: JSONTree = ["$": .string((schemaType ?? type) + (isList ? "[]" : ""))]
    if case .choice(let names) = kind, schemaType == nil {
      schema["$enum"] = .array(names.map { .string($0) })
    }
    schema["$maxItems"] = maxItems.map { .literal("\($0)") }
    // Avoid JSON Schema's `default`: generated clients would send that value where it is invalid.
    schema["$description"] = .string(help + (defaultText.map { " Default: \($0)." } ?? ""))
    return (isRequired ? key : key + "?", schema)
  }
}
