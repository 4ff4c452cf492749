internal import ArgumentParser
internal import LiveCluster

/// `faultlab demonstration`: shows VIP failover and compares it with keepalived.
struct DemonstrationCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "demonstration",
    abstract: "Shows a counter going on while the address' holder is killed, frozen, unplugged.",
    discussion: "Exit status 1 when Quoin broke a promise. scripts/demos/failover runs it.")

  @Option(help: "lan or lan-fast.") var profile = "lan"
  @Option(name: .customLong("out"), help: "The folder of what was measured.")
  var folder = "demonstration"
  @OptionGroup var location: LabCommand.ClusterDirectoryOptions

  func run() async throws {
    guard let plan = TestNetworkTopology(hosts: 3, profile: profile) else {
      throw ValidationError(
        "--profile takes \(TestNetworkTopology.profiles.joined(separator: " or "))")
    }
    let lab = NamespaceTestCluster(plan, in: try location.directory(), try ExecutablePaths.find())
    try lab.up()
    try await TestClusterReadinessCheck(lab).waitUntilReady()
    try lab.enterClientNamespace()
    guard try await FailoverDemo(lab, report: folder).run() else { throw ExitCode(1) }
  }
}
