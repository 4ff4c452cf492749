internal import ArgumentParser
internal import KeyValueClient

struct ClearOption: ParsableArguments {
  @Option(help: ArgumentHelp("Options to remove or reset to their defaults.", valueName: "name,…"))
  private var clear: [String] = []

  var names: [String] { clear.flatMap { $0.split(separator: ",") }.map(String.init) }

  private static func addressField(_ name: String) -> DefinitionField<ServiceAddressDefinition>? {
    ServiceAddressDefinition.fields.first { [$0.key, $0.optionName].contains(name) }
  }

  func validate() throws {
    for name in names where (try? ServiceAddressDefinition.Balancer.field(name)) == nil {
      guard Self.addressField(name)?.isRequired == false else {
        throw ValidationError("--clear \(name): there is no such optional setting")
      }
    }
  }

  /// Resets the settings named by `--clear`. As in the HTTP API, balancer settings are accepted
  /// only if the address has exactly one balancer.
  func apply(to definition: inout ServiceAddressDefinition) throws {
    let hasOneBalancer = definition.balancers.count == 1
    for name in names {
      if let field = Self.addressField(name) {
        try definition.clear(field.key)
      } else if !hasOneBalancer {
        throw ValidationError("--clear \(name) is a balancer's setting: use kvctl balancer set")
      } else if name == "port", names.contains("protocol") {
        definition.balancers = []
      } else if !definition.balancers.isEmpty {
        try definition.balancers[0].clear(name)
      }
    }
  }
}
