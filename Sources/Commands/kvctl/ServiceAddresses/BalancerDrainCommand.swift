internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct BalancerDrainCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "drain", abstract: "Send no new connections to a backend.",
    discussion: """
      Sets its weight to 0 until kvctl balancer undrain; existing connections continue. --wait \
      exits with 1 if connections remain, or cannot be counted, after --wait-timeout. The backend \
      stays drained.

      Examples:
        kvctl balancer drain web 10.0.0.11:8080 --wait
      """)

  @OptionGroup var target: BackendArguments
  @Flag(help: "Wait until the backend has no connections.") var wait = false
  @Option(help: ArgumentHelp("Longest wait. Implies --wait. Default: 5m.", valueName: "time"))
  var waitTimeout: DurationArgument?
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let list = try await client.serviceAddresses()
    let found = try await target.change(in: list, client) { $0.drain(target.backend) }
    if wait || waitTimeout != nil { try await waitUntilIdle(found, client) }
    try output.print { $0.member("backend", target.backend) }
  }

  private func waitUntilIdle(_ found: [BalancerSelection], _ client: KeyValueClient) async throws {
    let deadline = ContinuousClock.now + (waitTimeout?.duration ?? Limits.drainWait)
    let monitor = TerminalProgressMonitor()
    defer { monitor.clear() }
    while true {
      var state: String
      do throws(ClientError) {
        let count = try await client.serviceAddresses().connections(
          toDrained: target.backend, of: found)
        if count == 0 { return }
        state =
          count.map { "still has \(NumberFormat.counted($0, "connection"))" }
          ?? "its connection count is unknown: no holder reports one at weight 0"
      } catch {
        // Keep waiting while the cluster is unavailable, as during a leader election.
        guard CommandFailure.Status(error) == .unavailable else { throw error }
        state = "its connection count is unknown: \(error.message)"
      }
      state = "\(target.backend) was drained, but \(state)"
      guard ContinuousClock.now < deadline else {
        throw CommandFailure("\(state); see kvctl balancer ls, or repeat to wait longer")
      }
      monitor.update(share: nil, state)
      try await Task.sleep(for: .milliseconds(500))
    }
  }
}

struct BalancerUndrainCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "undrain", abstract: "Restore a drained backend's weight.",
    discussion: """
      A backend without a saved weight gets the weight 1.

      Examples:
        kvctl balancer undrain web 10.0.0.11:8080
      """)

  @OptionGroup var target: BackendArguments
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    _ = try await target.change(in: client.serviceAddresses(), client) {
      $0.undrain(target.backend)
    }
    try output.print { $0.member("backend", target.backend) }
  }
}

struct BackendArguments: ParsableArguments {
  @Argument(help: BalancerCommand.nameHelp) var name: String
  @Argument(
    help: ArgumentHelp("The backend.", valueName: "ip:port"),
    transform: { LoadBalancerConfig.Backend($0)?.endpoint ?? $0 })
  var backend: String

  /// Edits the named balancers that list the backend, and returns them.
  /// - Parameter edit: returns whether the balancer lists the backend.
  func change(
    in list: ServiceAddressList, _ client: KeyValueClient,
    _ edit: (inout ServiceAddressDefinition.Balancer) -> Bool
  ) async throws -> [BalancerSelection] {
    let selections = try list.balancers(matching: name)
    let balancers = selections.flatMap(\.balancers)
    let advice =
      balancers.contains { $0.backendPrefix != nil }
      ? "to drain a self-registered backend, set its key's value to IP:PORT=0"
      : "they are " + balancers.flatMap(\.backends).joined(separator: ", ")
    let missing = CommandFailure(
      "\(backend) is not among the configured backends of \(name); \(advice)", status: .negative)
    var found: [BalancerSelection] = []
    var stored: [ServiceAddressDefinition] = []
    for var selection in selections {
      selection.balancers = selection.balancers.filter { balancer in
        balancer.backends.contains { LoadBalancerConfig.Backend($0)?.endpoint == backend }
      }
      if selection.balancers.isEmpty { continue }
      stored.append(
        try await client.updateServiceAddress(selection.definition.address) { current in
          try selection.edit(in: &current) { if !edit(&$0) { throw missing } }
        })
      found.append(selection)
    }
    guard !found.isEmpty else { throw missing }
    await DefinitionWarnings.print(for: stored, in: client)
    return found
  }
}
