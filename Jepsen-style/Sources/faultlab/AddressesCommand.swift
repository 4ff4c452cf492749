internal import ArgumentParser
internal import Exemptions
import Glibc
internal import LiveCluster

/// `faultlab addresses`: tests service addresses (floating IPs) on a local cluster in network
/// namespaces.
struct AddressesCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "addresses",
    abstract: "Tests service addresses on several hosts, under an independent observer.",
    discussion: """
      Each trial replaces the lab with a new one, and removes it if it passes. Needs root.
      Exit status: 0 passed; 1 two holders, or another broken promise; 2 the harness failed.
      """,
    subcommands: [
      Kinds.self, Faults.self, Many.self, Conflict.self, HostFaultsCommand.self, Service.self,
    ])

  struct TestClusterSetupOptions: ParsableArguments {
    @OptionGroup var location: LabCommand.ClusterDirectoryOptions
    @Option(help: "lan or lan-fast.") var profile = "lan-fast"
    @Option(help: "The feature level of a new lab: 6 for the binaries of 0.4.0 in QUOIN_BIN.")
    var level: UInt8?

    func run(watching count: Int, _ scenario: (ServiceAddressTestHarness) async throws -> Void)
      async throws
    {
      guard let plan = TestNetworkTopology(hosts: 5, profile: profile) else {
        throw ValidationError(
          "--profile takes \(TestNetworkTopology.profiles.joined(separator: " or "))")
      }
      do {
        let directory = try location.directory()
        let lab = NamespaceTestCluster(
          plan, in: directory, try ExecutablePaths.find(), level: level)
        try await lab.recreateAndEnter()
        let addresses = try await ServiceAddressTestHarness(lab, watched: count, emit: printLine)
        try await scenario(addresses)
        try await addresses.stop()
        try NamespaceTestCluster.down(in: directory)
      } catch let violation as ServiceAddressViolationError {
        printLine(
          "FAILED: \(violation)\nThe logs are in \(location.data); scripts/lab down removes the "
            + "lab."
        )
        throw ExitCode(1)
      } catch {
        printLine("harness failure: \(error)")
        throw ExitCode(2)
      }
    }
  }

  struct Kinds: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Sets up each kind of cluster step by step, and makes it fail.")

    @Option(help: "May be repeated.") var kind = HighAvailabilityTopology.allCases
    @OptionGroup var setup: TestClusterSetupOptions

    func run() async throws {
      try await setup.run(watching: HighAvailabilityScenario.watchedAddressCount) { lab in
        for kind in kind { try await HighAvailabilityScenario(lab).run(kind) }
      }
    }
  }

  struct Faults: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Measures for how long each fault takes one of six addresses away.")

    @Option(help: "May be repeated.") var kind = AddressFaultKind.allCases
    @Option(help: "Of each kind.", transform: positive) var rounds = 10
    @Option(help: "For victims and moments.") var seed = UInt64.random(in: 1...999_999)
    @Flag(help: "Fail, too, when gaps are longer than promised.") var strict = false
    @OptionGroup var setup: TestClusterSetupOptions

    func run() async throws {
      var (missed, exemptions) = ([String](), LiveExemptionTally())
      try await setup.run(watching: AddressFaultScenario.watchedAddressCount) { lab in
        var scenario = try await AddressFaultScenario(lab, seed: seed)
        printLine("Seed \(seed).\n" + AddressFaultScenario.heading)
        for kind in kind { missed += try await scenario.run(kind, rounds: rounds) }
        exemptions = scenario.exemptions
      }
      for line in exemptions.lines { printLine(line) }
      for line in missed { printLine("worse than promised: \(line)") }
      if !exemptions.passed || strict && !missed.isEmpty { throw ExitCode(1) }
    }
  }

  struct Many: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Kills a node that holds a fifth of 100 addresses, or measures 256 at rest.")

    @Option(help: "How often.", transform: positive) var rounds = 5
    @Option(
      help: ArgumentHelp(
        "Only measure CPU, ARP frames and moves with 256 addresses.", valueName: "seconds"),
      transform: positive)
    var rest: Int?
    @Flag(help: "With --rest: put all addresses on one node.") var oneHolder = false
    @Flag(help: "With --rest: keep all processors busy, and do not limit CPU.") var load = false
    @OptionGroup var setup: TestClusterSetupOptions

    func validate() throws {
      if rest == nil, oneHolder || load {
        throw ValidationError("--one-holder and --load need --rest")
      }
    }

    func run() async throws {
      try await setup.run(watching: ManyAddressesScenario.watchedAddressCount) {
        guard let rest else { return try await ManyAddressesScenario($0).run(rounds: rounds) }
        try await IdleAddressesScenario($0).run(
          for: .seconds(rest), onOneNode: oneHolder, underLoad: load)
      }
    }
  }

  struct Conflict: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Adds the address of a live host, with all processors busy.")

    @Option(help: "For how long.", transform: positive) var seconds = 600
    @OptionGroup var setup: TestClusterSetupOptions

    func run() async throws {
      try await setup.run(watching: AddressConflictScenario.watchedAddressCount) {
        try await AddressConflictScenario($0).run(for: .seconds(seconds))
      }
    }
  }

  /// The hidden subcommand that runs an HTTP server on each host of the test cluster.
  struct Service: AsyncParsableCommand {
    static let configuration = CommandConfiguration(shouldDisplay: false)

    @Argument var host: Int
    @Argument var folder: String

    func run() async throws { try await TestBackendHTTPServer(host: host, directory: folder).run() }
  }

  static func positive(_ text: String) throws -> Int {
    guard let number = Int(text), number > 0 else { throw ValidationError("takes 1 or more") }
    return number
  }
}

extension HighAvailabilityTopology: ExpressibleByArgument {}
extension AddressFaultKind: ExpressibleByArgument {}
