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

      Each node runs the health checks against its own host, and all must pass: \
      http(s)://127.0.0.1:8080/health, tcp://127.0.0.1:5432, process:NAME for a running process, \
      or program:NAME for a program in its addresses.programs directory. Arguments may follow \
      NAME; no shell reads them. With --unit, a network or process check runs only on the holder.

      A hook is a program in the addresses.programs directory. It runs as NAME claim|release \
      ADDRESS SERVICE after the address is added or removed.

      A new address is probed for conflicts for four seconds before it is assigned.

      Examples:
        kvctl address add 10.0.0.50 --name web --unit haproxy.service
        kvctl address add 10.0.0.50 --name web --check tcp://127.0.0.1:80
        kvctl address add 10.0.0.50 --name web --check process:nginx \\
          --check 'program:disk-free /var 10'
        kvctl address add 10.0.0.51 --name db --policy follow \\
          --check http://127.0.0.1:8008/primary
      """)

  @Argument(help: "IP address, such as 10.0.0.50.") var address: String
  @OptionGroup var options: DefinitionOptions<AddressFields>
  @OptionGroup var addition: AdditionOptions

  func run() async throws {
    try await addition.add(AddressArgument.new(address), dialer: Dialer(), plan)
  }

  func plan(_ old: ServiceAddressDefinition?) throws -> AdditionPlan {
    var definition = ServiceAddressDefinition(try AddressArgument.new(address))
    try options.apply(to: &definition)
    return AdditionPlan(replacing: old, with: definition)
  }
}

struct AddressSetCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "set", abstract: "Change individual options of a service address.",
    discussion: """
      All other options stay as they are. --check replaces all checks. Changing --group or \
      --stop-timeout does not interrupt the service.

      Examples:
        kvctl address set web --failback 30s
        kvctl address set 10.0.0.50 --hook-failure move --clear check
      """)

  @Argument(help: AddressCommand.nameHelp) var address: String
  @OptionGroup var options: DefinitionOptions<AddressFields>
  @OptionGroup var clear: ClearOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    let client = try connection.client(dialer: Dialer())
    let found = try await AddressArgument.existing(address, in: client)
    try await output.report([client.updateServiceAddress(found.address, edit)], storedIn: client)
    guard !found.hosts.isEmpty else { return }
    try await client.awaitHosts(within: connection.timeout) { $0.address == found.address }
  }

  func edit(_ definition: inout ServiceAddressDefinition) throws {
    try clear.apply(to: &definition)
    try options.apply(to: &definition)
    _ = try definition.canonical()
  }
}
