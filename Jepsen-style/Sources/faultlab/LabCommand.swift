internal import ArgumentParser
import Glibc
internal import LiveCluster

/// `faultlab lab`: manages a cluster in network namespaces on this machine.
struct LabCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "lab",
    abstract: "A segment of network namespaces with a node and its guard in every host.",
    subcommands: [Up.self, Down.self, Restart.self, Status.self])

  struct ClusterDirectoryOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Where the lab keeps disks and logs.", valueName: "dir"))
    var data = "var/lab"

    func directory() throws -> String {
      if let unavailableReason = NamespaceTestCluster.unavailableReason {
        throw HarnessError(unavailableReason)
      }
      if data.hasPrefix("/") { return data }
      guard let working = getcwd(nil, 0) else { throw HarnessError("no working directory") }
      defer { free(working) }
      return String(cString: working) + "/" + data
    }
  }

  struct Up: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Lays out the segment, starts the cluster, returns when it serves.")

    @OptionGroup var location: ClusterDirectoryOptions
    @Option(help: "Hosts, 1 to 9; node K runs in quoin-hK.") var nodes = 3
    @Option(help: "lan or lan-fast.") var profile = "lan"
    @Flag(help: "Without the virtual address: a cluster of nodes only.") var withoutAddress = false

    func run() async throws {
      guard let plan = TestNetworkTopology(hosts: nodes, profile: profile, hasVIP: !withoutAddress)
      else {
        throw ValidationError("--nodes takes 1 to 9, --profile lan or lan-fast")
      }
      let lab = NamespaceTestCluster(plan, in: try location.directory(), try ExecutablePaths.find())
      try lab.up()
      try await TestClusterReadinessCheck(lab).waitUntilReady()
      print(
        """
        \(nodes) nodes serve at \(plan.endpoint); ask from the client:
          ip netns exec \(TestNetworkTopology.client) kvctl --endpoints \(plan.endpoint) status
        """)
    }
  }

  struct Down: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Takes everything of a lab away, also of one that crashed.")

    @OptionGroup var location: ClusterDirectoryOptions

    func run() async throws { try NamespaceTestCluster.down(in: location.directory()) }
  }

  struct Restart: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Starts guard and node of a host again.")

    @OptionGroup var location: ClusterDirectoryOptions
    @Argument(help: "The host: h1, h2, …") var host: String

    func run() async throws {
      let lab = try LabCommand.existingLab(location)
      guard let number = Int(host.drop { $0 == "h" }), lab.plan.hosts.contains(number) else {
        throw ValidationError("no host \(host): the lab has h1 to h\(lab.plan.hosts.count)")
      }
      try lab.restart(number)
    }
  }

  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Shows what runs.")

    @OptionGroup var location: ClusterDirectoryOptions

    func run() async throws {
      let lab = try LabCommand.existingLab(location)
      for host in lab.plan.hosts {
        let parts = ["vipguard", "kvnode"].map { name in
          guard let process = lab.daemon(name, on: host) else { return "\(name) down" }
          return "\(name) \(process.pid)" + (process.kernelState == "T" ? " (stopped)" : "")
        }
        print("\(TestNetworkTopology.host(host))  \(parts.joined(separator: "  "))")
      }
    }
  }

  private static func existingLab(_ location: ClusterDirectoryOptions) throws
    -> NamespaceTestCluster
  {
    guard
      let lab = NamespaceTestCluster.existing(
        in: try location.directory(), try ExecutablePaths.find())
    else {
      throw HarnessError("no lab is up: scripts/lab up")
    }
    return lab
  }
}
