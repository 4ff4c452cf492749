internal import ArgumentParser
internal import ClusterAdmin
internal import KeyValueClient

struct AddressAddCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Create a service address, or replace its whole definition.",
    discussion: """
      --policy selects the node that holds the address. "spread" balances addresses across \
      eligible nodes. "pool" puts at most one of a service's addresses on each node. "leader" \
      keeps the address on the Raft leader. "follow" assigns it only to a node where the health \
      check passes.

      Each node runs the health check against its own host: http(s)://127.0.0.1:8080/health, \
      tcp://127.0.0.1:5432, or program:NAME for a program in its addresses.programs directory. \
      With --unit, a network check runs only on the holder.

      A hook is a program in the addresses.programs directory. It runs as NAME claim|release \
      ADDRESS SERVICE after the address is added or removed.

      A new address is probed for conflicts for four seconds before it is assigned.

      Examples:
        kvctl address add 10.0.0.50 --name web --unit haproxy.service
        kvctl address add 10.0.0.50 --name web --check tcp://127.0.0.1:80
        kvctl address add 10.0.0.51 --name db --policy follow \\
          --check http://127.0.0.1:8008/primary
      """)

  @Argument(help: "IP address, such as 10.0.0.50.") var address: String
  @OptionGroup var options: AddressOptions
  @Flag(help: "Replace an existing definition, even another service's, without asking.") var yes =
    false
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    var definition = ServiceAddressDocument()
    definition.set("address", address)
    try options.apply(to: &definition)
    try await definition.add(connection, isConfirmed: yes, dialer: Dialer())
  }
}

struct AddressSetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "set", abstract: "Change individual options of a service address.",
    discussion: """
      All other options stay as they are.

      Examples:
        kvctl address set 10.0.0.50 --failback 30s
        kvctl address set 10.0.0.50 --hook-failure move --clear check
      """)

  @Argument(help: "IP address.") var address: String
  @OptionGroup var options: AddressOptions
  @Option(help: ArgumentHelp("Options to remove, such as check,hook.", valueName: "name,…"))
  var clear: String?
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let wanted = try ServiceAddressDocument.address(address)
    guard
      let old = try await client.serviceAddresses().addresses.first(where: { $0.address == wanted })
    else {
      throw CommandFailure(
        "\(wanted) is not a service address: see kvctl address ls", status: .negative)
    }
    var definition = try ServiceAddressDocument(old)
    for option in clear?.split(separator: ",") ?? [] { try definition.clear(String(option)) }
    try options.apply(to: &definition)
    try await definition.storeAndWarn(in: client)
  }
}

extension ServiceAddressDocument {
  /// Stores this service address definition and reports any existing settings that it replaces. On
  /// a terminal, the user is asked to confirm first. Without a terminal, a definition that would
  /// destroy another service is rejected.
  func add(_ connection: ConnectionOptions, isConfirmed: Bool, dialer: Dialer) async throws {
    let client = try connection.client(dialer: dialer)
    let address = try Self.address(self["address"] ?? "")
    var old: ServiceAddressDocument?
    var destroyed: String?
    // A deleted address stays listed as moving until its node has released it. If a conflicting
    // address is in that state, wait, because the conflict may be about to disappear.
    _ = try await ServiceAddressPoller(client, connection.timeout).until { list in
      let entry = list.addresses.first { $0.address == address }
      old = entry.flatMap { try? ServiceAddressDocument($0) }
      destroyed = isConfirmed || Terminal.isInteractive ? nil : old?.serviceDestroyed(by: self)
      return destroyed == nil || entry?.isMoving == false
    }
    if let destroyed {
      throw CommandFailure(
        "\(address) is in use by \(destroyed), which this would destroy: choose another address, "
          + "change options with kvctl address set, or pass --yes to replace it", status: .usage)
    }
    let lost =
      old?.withoutDefaults().replaced(by: self).filter { !$0.hasPrefix("address ") }
      .joined(separator: "; ") ?? ""
    if !lost.isEmpty, !isConfirmed, Terminal.isInteractive {
      try Terminal.requireConfirmation("\(address) exists. This replaces: \(lost).", toType: "yes")
    }
    try await storeAndWarn(in: client)
    if !lost.isEmpty {
      Terminal.printError(
        "replaced \(lost); to change individual options, use `kvctl address set` instead of `add`")
    }
  }

  func storeAndWarn(in client: KeyValueClient) async throws {
    for warning in try await store(in: client) { Terminal.printError("warning: \(warning)") }
  }
}
