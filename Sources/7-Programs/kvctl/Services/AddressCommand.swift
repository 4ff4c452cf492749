internal import ArgumentParser
internal import JSONText
internal import KeyValueClient
internal import RaftTypes

struct AddressCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "address", abstract: "Addresses for services, held by whichever node can.",
    discussion: """
      One node at a time holds each address; when it fails, or its service does, another takes it \
      over. Every host says in its node.yaml (addresses.networks) which addresses may be put on \
      it. docs/ADDRESSES.md has an example for each kind of cluster.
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
      let document = try await connection.client().servicesDocument()
      var printer = Printer()
      switch output.format {
      case .json: try printer.line(document)
      case .simple, .table:
        for line in try ServicesView(document).lines { try printer.line(line) }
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
      try await connection.client().changeServices(.delete, try ServicePath.of(address))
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
      let path = try ServicePath.of(address) + "/move"
      let client = try connection.client()
      try await client.changeServices(.post, path, Array(#"{"to":\#(to)}"#.utf8))
      let isThere = try await ServiceWait(client, connection.timeout).until { view in
        view.addresses.contains { $0.address == address && $0.holder == to && !$0.isMoving }
      }
      guard isThere else {
        throw CommandFailure(
          "\(address) is not on node \(to) yet: `kvctl address ls` says what is in the way")
      }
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
    let view = try ServicesView(try await connection.client().servicesDocument())
    let found = view.addresses.filter { $0.address == name || $0.name == name }
    guard !found.isEmpty else {
      throw CommandFailure("no address is called \(name): see kvctl address ls", status: .negative)
    }
    var table = Table([
      ("ADDRESS", .left), ("NODE", .right), ("FROM", .left), ("UNTIL", .left), ("GAP", .right),
      ("WHY", .left),
    ])
    for address in found {
      var last: UInt64?
      for hold in address.past {
        table.add([
          address.address, "\(hold.node)", LogTime(milliseconds: hold.from).utc,
          LogTime(milliseconds: hold.until).utc,
          last.map { "\(hold.from - min($0, hold.from))" } ?? "",
          hold.reason,
        ])
        last = hold.until
      }
      if let holder = address.holder, let since = address.since {
        table.add([
          address.address, "\(holder)", LogTime(milliseconds: since).utc, "now",
          last.map { "\(since - min($0, since))" } ?? "", address.reason ?? "",
        ])
      }
    }
    var printer = Printer()
    for line in table.lines { try printer.line(line) }
    try printer.flush()
  }
}

/// The path of one address.
enum ServicePath {
  static func of(_ address: String) throws(CommandFailure) -> String {
    guard !address.isEmpty, address.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != 0x2F }) else {
      throw CommandFailure("'\(address)' is no address", status: .usage)
    }
    return "/v1/addresses/\(address)"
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

  func until(_ isSo: (ServicesView) -> Bool) async throws -> Bool {
    let deadline = ContinuousClock.now + patience
    while true {
      if isSo(try ServicesView(try await client.servicesDocument())) { return true }
      guard ContinuousClock.now < deadline else { return false }
      try await Task.sleep(for: .milliseconds(50))
    }
  }
}
