internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient
internal import NetworkTypes

/// The options and steps that `address add` and `balancer add` share.
struct AdditionOptions: ParsableArguments {
  @Flag(help: "Replace an existing definition, even another service's, without asking.")
  var yes = false
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  /// Stores the definition that `plan` derives from the current one, and prints replaced settings.
  func add(
    _ address: String, dialer: Dialer, _ plan: (ServiceAddressDefinition?) throws -> AdditionPlan
  ) async throws {
    let client = try connection.client(dialer: dialer)
    _ = try plan(nil)
    let old = try await client.serviceAddresses().addresses.first { $0.address == address }
    let stored = try await store(address, isNew: old?.isBeingRemoved != false, in: client, plan)
    try await output.report([stored], storedIn: client)
    guard old?.hosts.isEmpty == false else { return }
    try await client.awaitHosts(within: connection.timeout) { $0.address == address }
  }

  private func store(
    _ address: String, isNew: Bool, in client: KeyValueClient,
    _ plan: (ServiceAddressDefinition?) throws -> AdditionPlan
  ) async throws -> ServiceAddressDefinition {
    var stored = try plan(nil)
    try await client.updateServiceAddress(address, creating: true) { current in
      stored = try plan(isNew && current == .init(address) ? nil : current)
      _ = try stored.definition.canonical()
      if !yes { try confirm(stored) }
      current = stored.definition
    }
    if !stored.replaced.isEmpty {
      let settings = stored.replaced.joined(separator: "; ")
      Terminal.printError("replaced \(settings), which no longer applies; \(stored.advice)")
    }
    if let effect = stored.sideEffect { Terminal.printError("warning: \(effect)") }
    return stored.definition
  }

  private func confirm(_ plan: AdditionPlan) throws(CommandFailure) {
    let address = plan.definition.address
    let lost = plan.replaced.isEmpty ? plan.destroyed : plan.replaced.joined(separator: "; ")
    if Terminal.isInteractive, let lost {
      try Terminal.requireConfirmation(
        "\(address) exists. This replaces: \(lost).\nHint: \(plan.advice).", toType: "yes")
    } else if let destroyed = plan.destroyed {
      throw CommandFailure(
        "\(address) is in use by \(destroyed), which this would destroy: choose another address, "
          + "or pass --yes to replace it; \(plan.advice)", status: .usage)
    }
  }
}
