public import ArgumentParser
public import Faults
import Glibc
import SimulatedWorld
import SimulationJobs

/// The options shared by the commands that run simulations.
struct SimulationOptions: ParsableArguments {
  @Option(help: "Voters, as 3 or 3,5,7 or 1-7; without it 3, 5 or 7, as each seed has it.")
  var nodes: NodeCountsArgument?

  @Option(
    help: "Families of faults: \(FaultProfile.allCases.map(\.rawValue).joined(separator: ", ")).")
  var profile: FaultProfile = .swarm

  /// Returns the simulation for a seed. If several node counts were given, the seed selects one.
  func simulation(_ seed: UInt64) -> Simulation {
    let counts = nodes?.counts ?? []
    let count = counts.isEmpty ? nil : counts[Int(seed % UInt64(counts.count))]
    return Simulation(seed: seed, nodes: count, profile: profile)
  }
}

/// A comma-separated list of voter counts and ranges, such as `3,5-7`.
struct NodeCountsArgument: ExpressibleByArgument {
  let counts: [Int]

  init?(argument: String) {
    var counts: [Int] = []
    for part in argument.split(separator: ",") {
      let bounds = part.split(separator: "-").map { Int($0) ?? 0 }
      guard let first = bounds.first, let last = bounds.last, bounds.count <= 2, first >= 1,
        last <= 7, first <= last
      else { return nil }
      counts += first...last
    }
    guard !counts.isEmpty else { return nil }
    self.counts = counts
  }
}

extension FaultProfile: ExpressibleByArgument {}
extension SimulationSuite: ExpressibleByArgument {}

/// `faultlab run`: runs the simulator over many seeds.
struct RunCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "run",
    abstract: "Runs seeds; exit status 1 when one of them breaks a promise.",
    discussion: """
      A seed that fails is printed as the line that runs it again. The summary counts the faults, \
      the situations that the checks need, and the checks' exemptions. A batch also fails if a \
      situation is below its floor, or an exemption above its ceiling.
      """)

  @Option(help: "How many. (default: 100)")
  var seeds: UInt64?

  @Option(help: "The first one.")
  var from: UInt64?

  @Flag(help: "Begin with a seed that nobody chose, and print it.")
  var fresh = false

  @Option(help: "A file of seeds and what each must reach: \"seed nodes profile names\" a line.")
  var regression: String?

  @Option(help: "The fixed seeds of scripts/test or of CI, instead of --seeds.")
  var suite: SimulationSuite?

  @Option(help: "How many run side by side.")
  var jobs = 1

  @Flag(help: "Go on after a seed that failed.")
  var keepGoing = false

  @Flag(help: "Print a hash over the final hashes of all seeds: equal in every build.")
  var hash = false

  @Flag(help: "Print each seed's situations and exemptions, as a line for --regression.")
  var printReached = false

  @OptionGroup var world: SimulationOptions

  func validate() throws {
    guard !(fresh && from != nil) else { throw ValidationError("--fresh chooses --from itself") }
    let choosesSeeds = fresh || from != nil || seeds != nil
    guard suite == nil || (!choosesSeeds && world.nodes == nil && world.profile == .swarm) else {
      throw ValidationError("--suite chooses the seeds, profiles and nodes itself")
    }
    guard (1...64).contains(jobs) else { throw ValidationError("--jobs takes 1 to 64") }
  }

  func run() throws {
    let first = fresh ? UInt64.random(in: 0 ... .max) : from ?? 1
    let count = seeds ?? (regression == nil || from != nil || fresh ? 100 : 0)
    if fresh { Self.emit("fresh seeds: --seeds \(count) --from \(first)") }
    let regressions = try regression.map { try RegressionSeeds.read($0) } ?? []
    let others = suite?.jobs ?? (0..<count).map { .seed(world.simulation(first &+ $0)) }
    let progress = ProgressLine(total: regressions.count + others.count)
    let run = SimulationBatch(others, after: regressions)
    try run.run(workers: jobs, keepGoing: keepGoing) { [printReached] done, outcome in
      progress.show(done)
      guard printReached || outcome.failure != nil else { return }
      progress.clear()
      if printReached, case .seed(let simulation) = outcome.job {
        Self.emit(RegressionSeed.line(for: simulation, outcome.statistics))
      }
      if let reason = outcome.failure?.split(separator: "\n").first {
        Self.emit("\(outcome.job.replay)    # \(reason)")
      }
    }
    progress.clear()
    Self.emit(run.summary)
    if hash { Self.emit("hash \(String(run.hash, radix: 16))") }
    if !run.passed { throw ExitCode(1) }
  }

  /// Ends the run if its output fails. `WorkerProcess` ignores SIGPIPE, so nothing else would.
  private static func emit(_ line: String) {
    guard puts(line) < 0 || fflush(nil) != 0 else { return }
    if errno != EPIPE { perror("faultlab: cannot write the output") }
    Glibc.exit(1)
  }
}
