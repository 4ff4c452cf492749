internal import ArgumentParser
internal import KeyValueClient
internal import RaftTypes

struct AddressAdd: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Create or update a service address.",
    discussion: """
      Policies: spread balances addresses across eligible nodes; pool puts at most one of a \
      service's addresses on each node; leader follows the Raft leader; follow assigns the address \
      only where the health check passes.

      Each node runs the health check against its own host: http(s)://127.0.0.1:8080/health, \
      tcp://127.0.0.1:5432, or program:NAME for a program in its addresses.programs directory. A \
      hook is a program in the same directory. It runs as NAME claim|release ADDRESS SERVICE after \
      the address is added or removed.

      Examples:
        kvctl address add 10.0.0.50 --name web --check tcp://127.0.0.1:80
        kvctl address add 10.0.0.51 --name db --policy follow \\
          --check http://127.0.0.1:8008/primary
      """)

  @Argument(help: "IP address, such as 10.0.0.50.") var address: String
  @Option(help: "Service name, shared by all addresses of a service.")
  var name: String?
  @Option(help: "Placement policy: spread, pool, leader or follow.") var policy: String?
  @Option(
    help: ArgumentHelp("IDs of the eligible nodes, in order of preference.", valueName: "id,…"))
  var nodes: String?
  @Option(help: "Network interface. Default: the one in the address's subnet.")
  var interface: String?
  @Option(help: ArgumentHelp("Health check for the service.", valueName: "url"))
  var check: String?
  @Option(help: ArgumentHelp("Health check interval. Default: 1s.", valueName: "time"))
  var interval: String?
  @Option(help: ArgumentHelp("Health check timeout. Default: 1s.", valueName: "time"))
  var checkTimeout: String?
  @Option(help: "Consecutive successes to become healthy. Default: 2.") var rise: UInt64?
  @Option(help: "Consecutive failures to become unhealthy. Default: 3.") var fall: UInt64?
  @Option(
    help: ArgumentHelp("Program to run after the address is added or removed.", valueName: "name"))
  var hook: String?
  @Option(
    help: ArgumentHelp(
      "Move back to a preferred node once it has been healthy this long.", valueName: "time"))
  var failback: String?
  @Option(
    help: ArgumentHelp(
      "Anti-affinity: never share a node with an address of this service.", valueName: "name"))
  var apart: String?
  @OptionGroup var connection: ConnectionOptions

  func run() async throws {
    let nodes = try NodeList.parse(nodes, option: "--nodes") ?? []
    var definition = ServiceAddressDefinition(
      address, name: name, nodes: nodes.map { NodeID($0) }, interface: interface, check: check,
      rise: rise, fall: fall, hook: hook, apart: apart)
    definition.policy = policy
    definition.interval = interval
    definition.timeout = checkTimeout
    definition.failback = failback
    try await connection.client().defineServiceAddress(definition, ifUnknown: .sendAgain)
  }
}
