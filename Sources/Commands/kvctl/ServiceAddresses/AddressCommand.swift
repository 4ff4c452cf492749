internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import Glibc
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct AddressCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "address", abstract: "Manage virtual IPs for your own services.",
    discussion: """
      One node at a time holds each service address. If that node or its service fails, the \
      address fails over to another node. A node only accepts addresses within addresses.networks \
      in its node.yaml. See docs/guides/ADDRESSES.md for common setups.
      """,
    subcommands: [
      List.self, AddressAddCommand.self, AddressSetCommand.self, Remove.self, Move.self,
      AddressPinCommand.self, AddressUnpinCommand.self, AddressHistoryCommand.self,
      AddressTakeCommand.self, AddressReleaseCommand.self, AddressEnableCommand.self,
      AddressTranslateCommand.self,
    ], defaultSubcommand: List.self)

  static var nameHelp: ArgumentHelp { "IP address, or an unambiguous service or balancer name." }

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List service addresses, their holders and standby nodes.",
      discussion: """
        The FOR column shows how long the current node has held the address. The MAY FAIL column \
        shows how many more nodes can fail, one at a time, before no node can hold the address.

        Outages, missing standbys and nodes that are not HEALTHY are listed below the table, with \
        the reason. -o json prints the response of GET /v1/addresses.

        Examples:
          kvctl address ls
        """,
      aliases: ["list"])

    @OptionGroup var width: WidthOption
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      try await connection.client(dialer: Dialer()).withAddressesOrStaleCopy(print)
    }

    private func print(_ list: ServiceAddressList, _ document: [UInt8]) throws {
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple, .table:
        let now = LogTime(milliseconds: UInt64(time(nil)) * 1000)
        for line in width.isWide ? list.wideTable.lines : list.lines(at: now) {
          try printer.line(line)
        }
      }
      try printer.flush()
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Delete a service address and release it from its node.",
      discussion: """
        Examples:
          kvctl address rm 10.0.0.50
        """,
      aliases: ["remove"])

    @Argument(help: nameHelp) var address: String
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let found = try await AddressArgument.existing(address, in: client)
      let names = found.definition?.balancers.map { $0.name ?? found.name } ?? []
      guard
        !names.contains(address) || found.name == address || found.address == address
          || names.count == 1
      else {
        throw CommandFailure(
          "\(address) is one of several balancers on \(found.address): delete it with kvctl "
            + "balancer rm, or all of them with kvctl address rm \(found.address)", status: .usage)
      }
      try await client.removeServiceAddress(found.address, ifUnknown: .sendAgain)
      if !found.hosts.isEmpty {
        try await client.awaitHosts(within: connection.timeout) { $0.address == found.address }
      }
      try output.print { $0.member("address", found.address) }
    }
  }

  struct Move: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "move", abstract: "Move a service address to another node.",
      discussion: """
        The address moves as soon as the target node is eligible and healthy, and stays there. \
        Waits up to --timeout for the move.

        Examples:
          kvctl address move 10.0.0.50 --to 2
        """)

    @Argument(help: nameHelp) var address: String
    @Option(help: ArgumentHelp("ID of the target node.", valueName: "id")) var to: NodeIDArgument
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let client = try connection.client(dialer: Dialer())
      let address = try await AddressArgument.existing(address, in: client).address
      try await client.moveServiceAddress(address, to: NodeID(to.number), ifUnknown: .sendAgain)
      var found: ServiceAddressList.Address?
      func hasMoved(_ list: ServiceAddressList) -> Bool {
        found = list.addresses.first { $0.address == address }
        return found?.holder?.number == to.number && found?.isMoving == false
      }
      guard try await ServiceAddressPoller(client, connection.timeout).until(hasMoved) else {
        throw CommandFailure(
          "\(address) is not on node \(to) yet, and the move stays pending; run `kvctl address "
            + "ls` to see why. A witness, or a node without addresses.networks, holds no address")
      }
      if found?.hook != nil || found?.definition?.unit != nil {
        // Check after a second that the address is still on the new node. Its hook or systemd
        // unit starts only after the move, and a failure to start moves the address away again.
        try await Task.sleep(for: .seconds(1))
        guard hasMoved(try await client.serviceAddresses()) else {
          throw CommandFailure(
            "\(address) moved to node \(to), but did not stay there; see kvctl address ls")
        }
      }
      try output.print { $0.member("address", address) }
    }
  }
}

struct AddressHistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "Show an address's past holders and failover reasons.",
    discussion: """
      Timestamps come from the Raft log. GAP is the time in milliseconds for which the address was \
      unassigned, excluding failure detection. DOWN is the time without service: from the last \
      evidence that the previous holder served, to this assignment. It omits the time a health \
      check takes to fail and a unit's start-up, and is - if unknown.

      For an address with --quorum optional, WHY is segment if the hosts elected the holder, \
      no-quorum for a time without a quorum, and second-holder for one with two holders. Those \
      times come from the hosts' clocks. Without a leader, this prints one node's view, and fails.

      Examples:
        kvctl address history 10.0.0.50
        kvctl address history web
      """)

  @Argument(help: "IP address, service name or balancer name.") var name: String
  @OptionGroup var width: WidthOption
  @OptionGroup var connection: ConnectionOptions
  @OptionGroup var output: OutputOptions

  func run() async throws {
    try await connection.client(dialer: Dialer()).withAddressesOrStaleCopy { list, _ in
      try print(list)
    }
  }

  private func print(_ list: ServiceAddressList) throws {
    let service = list.addresses.filter { $0.name == name }
    let found = service.isEmpty ? [try list.address(name)] : service
    try output.print(ServiceAddressList.history(of: found, isWide: width.isWide).lines) { json in
      json.member("addresses", each: found) { json, address in
        json.member("address", address.address)
        json.member("name", address.name)
        json.member("history", each: address.assignments) { json, item in
          json.member("node", item.node.number)
          json.member("from_ms", item.from.milliseconds)
          json.member("until_ms", orNull: item.until?.milliseconds)
          if let reason = item.reason { json.member("reason", reason.rawValue) }
          json.member("downtime_ms", orNull: item.downtime.map { UInt64($0.milliseconds) })
        }
      }
    }
  }
}

/// Polls the service address list until a condition holds or the timeout expires.
struct ServiceAddressPoller {
  private let client: KeyValueClient
  private let timeout: Duration

  init(_ client: KeyValueClient, _ limit: DurationArgument) {
    self.client = client
    timeout = limit.duration
  }

  func until(_ condition: (ServiceAddressList) async throws -> Bool) async throws -> Bool {
    let deadline = ContinuousClock.now + timeout
    while true {
      if try await condition(client.serviceAddresses()) { return true }
      guard ContinuousClock.now < deadline else { return false }
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}
