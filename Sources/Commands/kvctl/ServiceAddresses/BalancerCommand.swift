internal import ArgumentParser
internal import ClientProtocol
internal import ClusterAdmin
internal import KeyValueClient
internal import LineOutput
internal import NetworkTypes
internal import RaftTypes

struct BalancerCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "balancer",
    abstract: "Balance TCP or UDP connections over backends, in the kernel.",
    discussion: """
      A balancer is a virtual IP (service address). The node that holds it forwards one port to \
      the backends. Established connections survive a failure of that node.

      Use kvctl address to move or remove a balancer. See docs/guides/LOAD-BALANCING.md.
      """,
    subcommands: [List.self, Add.self, Set.self, Drain.self], defaultSubcommand: List.self)

  /// Where the backends come from, and how they are checked.
  struct BackendOptions: ParsableArguments {
    @Option(
      help: ArgumentHelp(
        "Comma-separated backends, each IP:PORT or IP:PORT=WEIGHT (0 to 32).", valueName: "list"))
    var backends: String?
    @Option(
      help: ArgumentHelp(
        """
        Key prefix under which backends register, each by writing its IP:PORT to a key with a \
        lease.
        """, valueName: "prefix"))
    var backendPrefix: String?
    @Option(
      help: ArgumentHelp(
        "Health check: tcp, none, or an HTTP path. Default: tcp, and none for UDP.",
        valueName: "check"))
    var backendCheck: String?

    func validate() throws {
      for text in backends?.split(separator: ",") ?? []
      where LoadBalancerConfig.Backend(text) == nil {
        throw ValidationError(
          "--backends: '\(text)' is not IP:PORT, or IP:PORT=WEIGHT with a weight from 0 to 32")
      }
    }

    func apply(to definition: inout ServiceAddressDocument) {
      definition.set("backends", backends?.split(separator: ",").map(String.init))
      definition.set("backend_prefix", backendPrefix)
      definition.set("backend_check", backendCheck)
    }
  }

  /// Applies `edit` to every balancer with this name or address.
  fileprivate static func change(
    _ name: String, _ connection: ConnectionOptions, dialer: Dialer,
    _ edit: (inout ServiceAddressDocument) throws -> Void
  ) async throws {
    let client = try connection.client(dialer: dialer)
    let found = try await client.serviceAddresses().addresses
      .filter { [$0.name, $0.address].contains(name) && $0.definition["port"] != nil }
    guard !found.isEmpty else {
      throw CommandFailure("balancer \(name) not found; see kvctl balancer ls", status: .negative)
    }
    for address in found {
      var definition = try ServiceAddressDocument(address)
      try edit(&definition)
      try await definition.storeAndWarn(in: client)
    }
  }

  struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Create a balancer, or replace its whole definition.",
      discussion: """
        An address has one balancer, with one port. The same name replaces the balancer; an \
        address that another service uses needs --yes.

        Examples:
          kvctl balancer add web 10.0.0.101:80 --backends 10.0.0.11:80,10.0.0.12:80=2
          kvctl balancer add dns 10.0.0.102:53 --udp --backend-prefix backends/dns/
        """)

    @Argument(help: "Service name.") var name: String
    @Argument(help: ArgumentHelp("Address and port for clients.", valueName: "ip:port"))
    var endpoint: String
    @OptionGroup var backends: BackendOptions
    @Flag(help: "Forward UDP instead of TCP.") var udp = false
    @Flag(help: "Replace an existing definition, even another service's, without asking.") var yes =
      false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      guard let listenAddress = HostPort(endpoint[...]) else {
        throw CommandFailure(
          "'\(endpoint)' needs an address and a port, as in 10.0.0.101:80", status: .usage)
      }
      var definition = ServiceAddressDocument()
      definition.set("address", listenAddress.host)
      definition.set("name", name)
      definition.set("port", UInt64(listenAddress.port))
      definition.set("protocol", udp ? "udp" : "tcp")
      backends.apply(to: &definition)
      try await definition.add(connection, isConfirmed: yes, dialer: Dialer())
    }
  }

  struct Set: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Change a balancer's backends or their check.",
      discussion: """
        Examples:
          kvctl balancer set web --backends 10.0.0.11:8080,10.0.0.13:8080
        """)

    @Argument(help: "Service name or address.") var name: String
    @OptionGroup var backends: BackendOptions
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await BalancerCommand.change(name, connection, dialer: Dialer(), backends.apply)
    }
  }

  struct Drain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Send no new connections to a backend.",
      discussion: """
        Sets its weight to 0; existing connections continue. To restore the weight, use kvctl \
        balancer set.

        Examples:
          kvctl balancer drain web 10.0.0.11:8080
        """)

    @Argument(help: "Service name or address.") var name: String
    @Argument(help: ArgumentHelp("The backend.", valueName: "ip:port")) var backend: String
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      try await BalancerCommand.change(name, connection, dialer: Dialer()) { definition in
        let all = (definition["backends"] ?? "").split(separator: ",").compactMap(
          LoadBalancerConfig.Backend.init)
        guard let wanted = LoadBalancerConfig.Backend(backend)?.endpoint,
          all.contains(where: { $0.endpoint == wanted })
        else {
          throw CommandFailure(
            "\(backend) is not among the configured backends of \(name); to drain a "
              + "self-registered backend, set its key's value to IP:PORT=0", status: .negative)
        }
        definition.set("backends", all.map { $0.endpoint == wanted ? "\(wanted)=0" : "\($0)" })
      }
    }
  }

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "List balancers and the health of their backends.",
      discussion: """
        Examples:
          kvctl balancer ls
        """,
      aliases: ["list"])

    @OptionGroup var width: WidthOption
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
      let list = try await connection.client(dialer: Dialer()).serviceAddresses()
      for address in list.addresses where address.definition["port"] != nil {
        let definition = try ServiceAddressDocument(address)
        let health = list.nodes.first { $0.id == address.holder }?.health
          .first { $0.address == address.address }
        let lines: [(String, String?)] = [
          (
            "listen",
            "\(address.address) \(definition["protocol"] ?? "")/\(definition["port"] ?? "")"
          ),
          ("holder", address.holder.map { "\($0)" } ?? "none; see kvctl address ls"),
          ("backends", definition["backends"]), ("prefix", definition["backend_prefix"]),
          ("state", health?.remark),
          ("condition", ControlCharacterEscaper.escape(list.summary(of: address))),
        ]
        let isWide = width.isWide
        try Printer.print([address.name] + lines.flatMap { Self.field($0, $1, isWide: isWide) })
      }
    }

    /// Formats a labeled value within 80 columns, wrapping a list onto further lines.
    static func field(_ label: String, _ text: String?, isWide: Bool = false) -> [String] {
      guard let text else { return [] }
      let spaced = text.replacing(", ", with: ",").replacing(",", with: ", ")
      // A key prefix is shown verbatim.
      let parts = isWide || label == "prefix" ? [text] : Table.fold(spaced, 67)
      return parts.enumerated().map { number, part in
        let label = number == 0 ? label : ""
        return "  " + label + String(repeating: " ", count: 10 - label.count) + part
      }
    }
  }
}
