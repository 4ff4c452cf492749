internal import AddressDefinition
internal import ClientProtocol
internal import NetworkTypes

/// An entry of a manifest's `addresses`.
struct ManifestAddress {
  /// The entry's definition, in canonical form.
  private(set) var definition = ServiceAddressDefinition("")
  let node: ManifestNode

  init(_ node: ManifestNode) throws(ManifestError) {
    self.node = node
    try definition.read(node, as: "an address", otherKeys: ["balancers"])
    for item in try node["balancers"]?.list("balancers") ?? [] {
      if let drained = item["drained"] {
        throw drained.error("drains do not belong in this file; use kvctl balancer drain")
      }
      var balancer = ServiceAddressDefinition.Balancer(port: 0)
      try balancer.read(item, as: "a balancer")
      definition.balancers.append(balancer)
    }
    do { definition = try definition.canonical() } catch { throw locate(error) }
  }

  var resources: [String] { definition.resources }

  func locate(_ error: DefinitionError) -> ManifestError {
    let balancers = (try? node["balancers"]?.list("balancers")) ?? []
    let record = error.balancer.flatMap { balancers.dropFirst($0).first } ?? node
    let field = record[error.field] ?? record
    // In a list, the line is that of the item which the message quotes.
    let item = (try? field.list(error.field))?.first { error.message.contains($0.json) }
    return (item ?? field).error(error.message)
  }
}

extension ServiceAddressDefinition {
  /// The IP addresses and the unit, which no other definition may have.
  var resources: [String] { [address] + group + [source, unit].compactMap(\.self) }

  var node: ManifestNode {
    let list = ManifestNode(.list(balancers.map { ManifestNode(.mapping($0.members)) }))
    return ManifestNode(.mapping(members + (balancers.isEmpty ? [] : [("balancers", list)])))
  }
}

extension DefinitionRecord {
  fileprivate mutating func read(_ node: ManifestNode, as subject: String, otherKeys: [String] = [])
    throws(ManifestError)
  {
    try node.checkKeys(Self.fields.map(\.key).filter { $0 != "drained" } + otherKeys, of: subject)
    for field in Self.fields {
      let key = field.key
      guard let value = field.isRequired ? try node.required(key, of: subject) : node[key] else {
        continue
      }
      let items = field.isList ? try value.list(key) : [value]
      let texts = try items.map { item throws(ManifestError) in try item.text(key) }
      if field.kind == .duration { _ = try value.quantity(key) }
      // Require a unit: the API reads a bare number as milliseconds, but keepalived as seconds.
      if field.kind == .duration, let number = UInt64(texts[0]), number > 0 {
        throw value.error("\(key) needs a unit: \(number)s or \(number)ms")
      }
      do { try set(key, items: texts) } catch { throw value.error(error.message) }
    }
  }

  fileprivate var members: [ManifestNode.Member] {
    Self.fields.compactMap { field in
      let isLiteral = field.kind == .number || field.kind == .flag
      let items = field.items(self).map { ManifestNode(isLiteral ? .literal($0) : .text($0)) }
      return items.first.map { (field.key, field.isList ? ManifestNode(.list(items)) : $0) }
    }
  }
}
