internal import ArgumentParser
internal import KeyValueClient

struct ClearOption: ParsableArguments {
  @Option(help: ArgumentHelp("Options to remove or reset to their defaults.", valueName: "name,…"))
  private var clear: [String] = []

  var names: [String] { clear.flatMap { $0.split(separator: ",") }.map(String.init) }

  /// An address with one balancer also has that balancer's fields, as in the API.
  func apply(to definition: inout ServiceAddressDefinition) throws(DefinitionError) {
    let hasOneBalancer = definition.balancers.count == 1
    for name in names {
      let key = ServiceAddressDefinition.fields.first { $0.optionName == name }?.key
      if key != nil || !hasOneBalancer
        || (try? ServiceAddressDefinition.Balancer.field(name)) == nil
      {
        try definition.clear(key ?? name)
      } else if name == "port", names.contains("protocol") {
        definition.balancers = []
      } else if !definition.balancers.isEmpty {
        try definition.balancers[0].clear(name)
      }
    }
  }
}
