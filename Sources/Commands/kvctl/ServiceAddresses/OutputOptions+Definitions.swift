internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient

extension OutputOptions {
  /// Warns about definitions that were just stored. With `-o json`, also prints them.
  func report(_ definitions: [ServiceAddressDefinition], storedIn client: KeyValueClient)
    async throws
  {
    let warnings = await DefinitionWarnings.print(for: definitions, in: client)
    try print { json in
      json.name("addresses")
      json.beginArray()
      for definition in definitions {
        json.value(document: ((try? definition.canonical()) ?? definition).json(nested: true).utf8)
      }
      json.endArray()
      json.member("warnings", warnings)
    }
  }
}

extension DefinitionWarnings {
  /// Prints and returns warnings. Never throws, because the definitions are already stored.
  @discardableResult
  static func print(for definitions: [ServiceAddressDefinition], in client: KeyValueClient) async
    -> [String]
  {
    let warnings: [String]
    do {
      warnings = try await gather(for: definitions, from: client)
    } catch {
      let reason = (error as? ClientError)?.message ?? "\(error)"
      warnings = ["could not check the changed addresses (\(reason)); see kvctl address ls"]
    }
    for warning in warnings { Terminal.printError("warning: \(warning)") }
    return warnings
  }
}
