internal import ArgumentParser
import Glibc
internal import LiveCluster

/// `faultlab live`: injects faults into a cluster of real processes under client load.
struct LiveCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "live",
    abstract: "Runs a cluster of real kvnodes under faults, and judges what its clients saw.",
    discussion: """
      Exit status: 0 passed, 1 an anomaly, no recovery or a fault that did not take effect, 2 the \
      harness failed. Jepsen-style/Outcomes.md says what each of these means.
      """)

  @Option(help: "One or several of \(WorkloadKind.allNames), separated by commas, or all.")
  var workload = "register"

  @Option(
    help: """
      One or several of \(NemesisKind.allNames), or all that this machine can do; or rot, a \
      scenario of its own: bits flip in log and snapshot of a minority, then of all nodes in \
      turn, and the time to repair is measured.
      """)
  var nemesis = "kill,pause,partition"

  @Option(help: "How long each run asks, the last 5 s of it without faults.")
  var seconds = 30

  @Option(help: "3 or 5.")
  var nodes = 3

  @Option(help: "For the choice of faults and requests; drawn and printed if not given.")
  var seed: UInt64?

  @Option(help: "proxy needs no privilege; netns needs root, ip and nft.")
  var network: FaultTestOptions.NetworkKind = .proxy

  @Option(name: .customLong("out"), help: "The folder of the reports.")
  var folder = "live-report"

  @Option(help: "For --nemesis rot: how much is acknowledged before it rots.")
  var megabytes = 100

  @Option(
    name: .customLong("other-kvnode"),
    help: "For --nemesis version: the program of another version, which nodes run in turn.")
  var otherKvnode: String?

  @Flag(help: "For --nemesis rot: the state lies in snapshots too.")
  var snapshot = false

  @Flag(help: "Every workload under each nemesis alone and under all together, a run each.")
  var matrix = false

  @Flag(help: "Run without TLS and authentication.")
  var insecure = false

  func validate() throws {
    guard nodes == 3 || nodes == 5 else { throw ValidationError("--nodes takes 3 or 5") }
    guard (8...7200).contains(seconds) else {
      throw ValidationError("--seconds takes 8 to 7200")
    }
  }

  func run() async throws {
    do {
      if network == .netns || needsMounts { try NamespaceSandbox.enter(network: network == .netns) }
      guard nemesis != "rot" else { return try await runCorruptionTest() }
      let plan = try FaultTestPlan(
        workloads: workload, nemeses: nemesis, matrix: matrix, seconds: seconds, nodes: nodes,
        seed: seed ?? .random(in: 1...999_999), network: network, directory: folder,
        otherKvnode: otherKvnode, isInsecure: insecure)
      throw ExitCode(try await plan.run { Self.printLine($0) }.rawValue)
    } catch let code as ExitCode {
      throw code
    } catch {
      Self.printLine("harness failure: \(error)")
      throw ExitCode(FaultTestResult.Status.harnessFailure.rawValue)
    }
  }

  // The full-disk fault mounts a tmpfs per node, which needs a private mount namespace.
  private var needsMounts: Bool {
    nemesis.split(separator: ",").contains { $0 == "all" || $0 == NemesisKind.fullDisk.rawValue }
  }

  private func runCorruptionTest() async throws {
    let options = FaultTestOptions(
      workload: .register, nemeses: [], seconds: seconds, nodes: nodes,
      seed: seed ?? .random(in: 1...999_999), network: .proxy, directory: folder)
    let conclusion = try await CorruptionRepairTest.run(
      options, megabytes: megabytes, snapshot: snapshot
    ) {
      Self.printLine($0)
    }
    throw ExitCode(conclusion.rawValue)
  }

  // Flushes each line, so that a long run shows progress through a pipe.
  private static func printLine(_ line: String) {
    print(line)
    fflush(nil)
  }
}

extension FaultTestOptions.NetworkKind: ExpressibleByArgument {}

extension CaseIterable where Self: RawRepresentable, RawValue == String {
  fileprivate static var allNames: String { allCases.map(\.rawValue).joined(separator: ", ") }
}
