internal import ArgumentParser
internal import KeyValueClient
internal import RaftTypes

struct AddressAdd: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "add", abstract: "Defines an address, or changes its definition.",
    discussion: """
      Policies: spread, evenly over the nodes that can; pool, at most one of a name on each node; \
      leader, with the cluster's leader; follow, only where the check passes.
      A check asks the node itself: http(s)://127.0.0.1:8080/health, tcp://127.0.0.1:5432, or \
      program:NAME of the host's addresses.programs. So does a hook, which runs as \
      NAME claim|release ADDRESS SERVICE after the address came or went.
      """)

  @Argument(help: "The address, as 10.0.0.50.") var address: String
  @Option(help: "What the service is called; addresses of one service share it.")
  var name: String?
  @Option(help: "spread, pool, leader or follow.") var policy: String?
  @Option(help: ArgumentHelp("Who may hold it, the preferred first.", valueName: "id,…"))
  var nodes: String?
  @Option(help: "The interface; the one in the address' network if not given.")
  var interface: String?
  @Option(help: ArgumentHelp("How a node finds out that its service works.", valueName: "url"))
  var check: String?
  @Option(help: ArgumentHelp("How often it is checked (1s).", valueName: "time"))
  var interval: String?
  @Option(help: ArgumentHelp("A check that takes longer has failed (1s).", valueName: "time"))
  var checkTimeout: String?
  @Option(help: "Successes in a row that make it healthy again (2).") var rise: UInt64?
  @Option(help: "Failures in a row that make it unhealthy (3).") var fall: UInt64?
  @Option(help: ArgumentHelp("The program to run after it came or went.", valueName: "name"))
  var hook: String?
  @Option(
    help: ArgumentHelp(
      "Moves back to a better node once that has been healthy for so long.", valueName: "time"))
  var failback: String?
  @Option(help: ArgumentHelp("Never on a node with an address of that service.", valueName: "name"))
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
