internal import ArgumentParser
internal import ClusterAdmin

/// The options of a service address. Those that are not given are nil.
struct AddressOptions: ParsableArguments {
  @Option(help: "Service name, shared by all addresses of a service.")
  var name: String?
  @Option(help: "Placement policy: spread, pool, leader or follow.") var policy: String?
  @Option(
    help: ArgumentHelp("IDs of the eligible nodes, in order of preference.", valueName: "id,…"))
  var nodes: String?
  @Option(help: "Network interface. Default: the one in the address's subnet.")
  var interface: String?
  @Option(
    help: ArgumentHelp(
      "Health check for the service: an http://, https:// or tcp:// URL, or program:NAME.",
      valueName: "url"))
  var check: String?
  @Option(help: ArgumentHelp("Health check interval. Default: 1s.", valueName: "time"))
  var interval: String?
  @Option(help: ArgumentHelp("Health check timeout. Default: 1s.", valueName: "time"))
  var checkTimeout: String?
  @Option(help: "Consecutive successes to become healthy. Default: 2.") var rise: UInt64?
  @Option(help: "Consecutive failures to become unhealthy. Default: 3.") var fall: UInt64?
  @Option(
    help: ArgumentHelp(
      """
      Program in the addresses.programs directory to run after a node gains or releases the \
      address.
      """, valueName: "name"))
  var hook: String?
  @Option(
    help: ArgumentHelp(
      "Move back to a preferred node once it has been healthy this long.", valueName: "time"))
  var failback: String?
  @Option(
    help: ArgumentHelp(
      "Anti-affinity: never share a node with an address of the named service.", valueName: "name"))
  var apart: String?
  @Option(
    help: ArgumentHelp(
      """
      What to do if the hook fails when a node claims the address: move the address to \
      another node, or ignore the failure. Default for new addresses: move.
      """,
      valueName: "move|ignore"))
  var hookFailure: String?
  @Option(help: ArgumentHelp("Hook timeout. Default: 10s.", valueName: "time"))
  var hookTimeout: String?
  @Option(
    help: ArgumentHelp(
      """
      How often the node that holds the address runs the hook as NAME verify ADDRESS SERVICE. A \
      failure counts as a failed claim (see --hook-failure).
      """, valueName: "time"))
  var verifyInterval: String?
  @Option(
    help: ArgumentHelp("systemd unit to run on the node that holds the address.", valueName: "name")
  )
  var unit: String?
  @Option(
    help: ArgumentHelp("Time until a stopping unit is killed. Default: 3s.", valueName: "time"))
  var stopTimeout: String?
  @Option(
    help: ArgumentHelp(
      "Time for a started unit to pass its network check. Default: 30s.", valueName: "time"))
  var startGrace: String?
  @Option(help: ArgumentHelp("Addresses that always move with this one.", valueName: "address,…"))
  var group: String?

  func apply(to definition: inout ServiceAddressDocument) throws {
    let texts = [
      "name": name, "policy": policy, "interface": interface, "check": check, "interval": interval,
      "timeout": checkTimeout, "hook": hook, "failback": failback, "apart": apart,
      "hook_failure": hookFailure, "hook_timeout": hookTimeout, "verify_interval": verifyInterval,
      "unit": unit, "stop_timeout": stopTimeout, "start_grace": startGrace,
    ]
    for (name, text) in texts { definition.set(name, text) }
    definition.set("rise", rise)
    definition.set("fall", fall)
    definition.set("nodes", try NodeIDListParser.parse(nodes, option: "--nodes"))
    definition.set("group", group?.split(separator: ",").map(String.init))
  }
}
