internal import ArgumentParser
internal import LiveCluster

/// `faultlab failover`: injects faults on the VIP holder of a local cluster in network namespaces,
/// and measures the downtime.
struct FailoverCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "failover",
    abstract: "Moves the virtual address by faults, and measures what a client misses.",
    discussion: """
      Lays out the lab when none stands, and leaves its segment, with the cluster stopped; \
      scripts/lab down takes it away. A client writes every 5 ms over a new connection each; a gap \
      is the longest time between two answered writes. Meanwhile an observer asks every 10 ms who \
      has the address.
      Exit status: 0 nothing was broken, 1 something was: two holders, something left behind, a \
      fault without effect, too many failed transfers, a cluster that did not come back; 2 the \
      harness failed.
      """)

  @Option(
    help: """
      One or several of \(FailoverFaultKind.allCases.map(\.rawValue).joined(separator: ", ")), \
      separated by commas, or all.
      """)
  var kind = "all"
  @Option(help: "Of each kind; the counts of a whole soak if not given.") var rounds: Int?
  @Option(help: "lan or lan-fast.") var profile = "lan"
  @Option(name: .customLong("out"), help: "The folder of the report.") var folder = "failover"
  @Option(help: "For the moments of the faults; drawn if not given.") var seed: UInt64?
  @Option(help: "Idle clients that are connected in every round; 10 that write come with them.")
  var clients = 0
  @Flag(help: "Fail, too, when gaps are longer than promised.") var strict = false
  @Flag(help: "With guards that break their promise: must find two holders, and fail.")
  var negativeControl = false
  @Option(help: "The feature level of a new lab: 6 for the binaries of 0.4.0 in QUOIN_BIN.")
  var level: UInt8?
  @OptionGroup var location: LabCommand.ClusterDirectoryOptions

  private func kinds() throws -> [FailoverFaultKind] {
    if kind == "all" { return FailoverFaultKind.allCases }
    return try kind.split(separator: ",").map { name in
      guard let kind = FailoverFaultKind(rawValue: String(name)) else {
        throw ValidationError("no kind of failover is called \(name)")
      }
      return kind
    }
  }

  func validate() throws {
    _ = try kinds()
    guard (0...10_000).contains(clients) else {
      throw ValidationError("--clients takes 0 to 10000")
    }
    guard rounds ?? 1 > 0 else { throw ValidationError("--rounds takes 1 or more") }
    guard TestNetworkTopology.profiles.contains(profile) else {
      throw ValidationError(
        "--profile takes \(TestNetworkTopology.profiles.joined(separator: " or "))")
    }
  }

  func run() async throws {
    do {
      let verdict = try await runRounds()
      for line in verdict.table(profile) { printLine(line) }
      let slow = verdict.slowKinds(profile).map(\.rawValue).joined(separator: ", ")
      if !slow.isEmpty { printLine("longer than promised: \(slow)") }
      guard verdict.isSafe, !strict || slow.isEmpty else { throw ExitCode(1) }
    } catch let code as ExitCode {
      throw code
    } catch {
      printLine("harness failure: \(error)")
      throw ExitCode(2)
    }
  }

  private func runRounds() async throws -> FailoverReport {
    let made = TestNetworkTopology(hosts: 3, profile: profile, isNegativeControl: negativeControl)
    guard let plan = made else { throw HarnessError("no such lab") }
    let lab = NamespaceTestCluster(
      plan, in: try location.directory(), try ExecutablePaths.find(), level: level)
    try lab.up()
    try await TestClusterReadinessCheck(lab).waitUntilReady()
    try lab.enterClientNamespace()
    let run = try FailoverTestRunner(
      lab, report: folder, seed: seed ?? .random(in: 1...999_999), clients: clients,
      emit: printLine)
    for kind in try kinds() { try await run.run(kind, rounds: rounds ?? kind.soakRounds) }
    return try await run.finish()
  }
}
