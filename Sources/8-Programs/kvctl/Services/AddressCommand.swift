internal import ArgumentParser
internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

struct AddressCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "address", abstract: "Addresses for services, held by whichever node can.",
    discussion: """
      One node at a time holds each address; when it fails, or its service does, another takes it \
      over. Every host says in its node.yaml (addresses.networks) which addresses may be put on \
      it. docs/guides/ADDRESSES.md has an example for each kind of cluster.
      """,
    subcommands: [
      List.self, AddressAdd.self, Remove.self, Move.self, AddressHistoryCommand.self,
    ], defaultSubcommand: List.self)

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Shows who holds what, and who could.",
      discussion: """
        MAY FAIL is how many more nodes may fail, one after the other, before an address has \
        nobody to go to. json is the document of GET /v1/addresses.
        """)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
      let (list, document) = try await connection.client().serviceAddressesDocument()
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple, .table:
        for line in list.table.lines { try printer.line(line) }
      }
      try printer.flush()
    }
  }

  struct Remove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "rm", abstract: "Removes an address; its holder lets go of it.")

    @Argument(help: "The address.") var address: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try AddressCommand.check(address)
      try await connection.client().removeServiceAddress(address, ifUnknown: .sendAgain)
    }
  }

  struct Move: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "move", abstract: "Gives an address to another node.",
      discussion: """
        It goes as soon as that node can hold it, and stays there. Waits until it is there, for as \
        long as --timeout says.
        """)

    @Argument(help: "The address.") var address: String
    @Option(help: ArgumentHelp("The node that gets it.", valueName: "id")) var to: UInt64
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try AddressCommand.check(address)
      let client = try connection.client()
      try await client.moveServiceAddress(address, to: NodeID(to), ifUnknown: .sendAgain)
      let isThere = try await ServiceWait(client, connection.timeout).until { list in
        list.addresses.contains { $0.address == address && $0.holder?.number == to && !$0.isMoving }
      }
      guard isThere else {
        throw CommandFailure(
          "\(address) is not on node \(to) yet: `kvctl address ls` says what is in the way")
      }
    }
  }

  /// Rejects what is obviously no address as a usage error. The server validates the rest.
  private static func check(_ address: String) throws(CommandFailure) {
    guard !address.isEmpty, address.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != 0x2F }) else {
      throw CommandFailure("'\(address)' is no address", status: .usage)
    }
  }
}

struct AddressHistoryCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "history", abstract: "Shows who held an address, and why it moved.",
    discussion: """
      Times are those of the log. GAP is for how many milliseconds it was given to nobody; the \
      time that it took to notice a failure is not in it.
      """)

  @Argument(help: "The address, or the name of a service.") var name: String
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let list = try await connection.client().serviceAddresses()
    let found = list.addresses.filter { $0.address == name || $0.name == name }
    guard !found.isEmpty else {
      throw CommandFailure("no address is called \(name): see kvctl address ls", status: .negative)
    }
    var table = Table([
      ("ADDRESS", .left), ("NODE", .right), ("FROM", .left), ("UNTIL", .left), ("GAP", .right),
      ("WHY", .left),
    ])
    for address in found {
      var last: LogTime?
      func add(_ node: NodeID, from: LogTime, until: LogTime?, _ reason: ServiceReason?) {
        let gap = last.map { "\(from.milliseconds - min($0, from).milliseconds)" }
        table.add([
          address.address, "\(node.number)", from.utc, until?.utc ?? "now", gap ?? "",
          reason?.rawValue ?? "",
        ])
        last = until
      }
      for past in address.history {
        add(past.node, from: past.from, until: past.until, past.reason)
      }
      if let holder = address.holder, let since = address.since {
        add(holder, from: since, until: nil, address.reason)
      }
    }
    try Printer.print(table.lines)
  }
}

/// Looks at the table until something is so.
struct ServiceWait {
  private let client: KeyValueClient
  private let patience: Duration

  init(_ client: KeyValueClient, _ timeout: TimeText) {
    self.client = client
    patience = timeout.duration
  }

  func until(_ isSo: (ServiceAddressList) -> Bool) async throws -> Bool {
    let deadline = ContinuousClock.now + patience
    while true {
      if isSo(try await client.serviceAddresses()) { return true }
      guard ContinuousClock.now < deadline else { return false }
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}
