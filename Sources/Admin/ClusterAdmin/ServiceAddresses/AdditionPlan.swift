package import KeyValueClient
internal import NetworkTypes

/// The definition that `address add` or `balancer add` would store, and what it would overwrite.
package struct AdditionPlan {
  package private(set) var definition: ServiceAddressDefinition
  /// Another service that would stop working, such as "the balancer shop".
  package private(set) var destroyed: String?
  /// The settings that would be removed or changed, each with its old value.
  package private(set) var replaced: [String] = []
  /// The effect on balancers that the command does not name.
  package private(set) var sideEffect: String?
  /// How to avoid the loss.
  package private(set) var advice = "to change individual options, use kvctl address set"

  /// Replaces the whole definition.
  package init(replacing old: ServiceAddressDefinition?, with new: ServiceAddressDefinition) {
    definition = new
    guard let old else { return }
    replaced = Self.settings(of: old, replacedBy: new)
    // The server rejects dropping a unit, with a more helpful error.
    guard old.unit == nil || new.unit != nil else { return }
    let changed = old.differences(to: new).filter { $0.old != nil && $0.field != "name" }
    let loses = { (field: String) in changed.contains { $0.field == field } }
    let losesSettings = loses("hook") || old.name != nil && !changed.isEmpty
    let isAnother = old.serviceName != new.serviceName && (losesSettings || !new.balancers.isEmpty)
    if !old.balancers.isEmpty {
      destroyed = old.balancers.map { "the balancer \(old.name(of: $0))" }.joined(
        separator: " and ")
    } else if isAnother || loses("group") {
      destroyed = "the service \(old.serviceName)"
    }
  }

  /// Adds a balancer, which replaces one with the same name or on the same port.
  /// - Parameter fresh: the definition for an unused address: the balancer's name, and the settings
  ///   of the address that the user gave.
  package init(
    adding balancer: ServiceAddressDefinition.Balancer, as fresh: ServiceAddressDefinition,
    to old: ServiceAddressDefinition?
  ) throws(DefinitionError) {
    let name = fresh.serviceName
    // Treat this as replacing a different service that runs on the holder and would lose the port.
    guard let old, !old.balancers.isEmpty || old.source != nil || old.name == name else {
      var new = fresh
      new.balancers = [balancer]
      self.init(replacing: old, with: new)
      advice = "to keep the service, give it and its first balancer the same name"
      return
    }
    self.init(replacing: nil, with: old)
    let sameName = old.balancers.filter { old.name(of: $0) == name }
    let outgoing = old.balancers.filter { $0.listener == balancer.listener || sameName == [$0] }
    let index = old.balancers.firstIndex(where: outgoing.contains) ?? old.balancers.count
    if outgoing == old.balancers, outgoing.contains(where: { $0.name == nil }) {
      definition.name = name
    }
    definition.balancers.removeAll(where: outgoing.contains)
    definition.balancers.insert(balancer, at: index)
    if name != definition.name { definition.balancers[index].name = name }
    for field in ServiceAddressDefinition.fields where field.key != "name" {
      let items = field.items(fresh)
      if !items.isEmpty { try definition.set(field.key, items: items) }
    }
    let others = old.balancers.filter { !outgoing.contains($0) && $0.mode != .direct }
    if let source = fresh.source, source != old.source, !others.isEmpty {
      sideEffect =
        "--source also applies to \(others.map(old.name(of:)).joined(separator: ", ")), whose "
        + "backends must now answer \(source); to undo it, run kvctl address set \(old.address) "
        + (old.source.map { "--source \($0)" } ?? "--clear source")
    }
    destroyed = outgoing.map(old.name(of:)).first { $0 != name }.map { "the balancer \($0)" }
    replaced = Self.settings(of: old, replacedBy: definition)
    advice =
      "to serve several ports, give each balancer its own name and port; to change individual "
      + "options, use kvctl balancer set"
  }

  private static func settings(
    of old: ServiceAddressDefinition, replacedBy new: ServiceAddressDefinition
  ) -> [String] {
    old.differences(to: new).compactMap { change in
      guard let value = change.old else { return nil }
      guard change.field == "port", let port = change.balancer else {
        return "\(change.field) \(value)"
      }
      return "port \(value) (\(port) is no longer forwarded)"
    }
  }
}
