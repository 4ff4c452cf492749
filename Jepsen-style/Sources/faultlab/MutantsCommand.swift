import ArgumentParser
import Foundation
import Mutants
import SimulatedWorld
import SimulationJobs
import Synchronization

/// `faultlab mutants`: runs the mutation tests and reports which check kills each mutant.
struct MutantsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "mutants",
    abstract:
      "Builds a copy of the product with every mutant in it and runs seeds or a test for each.",
    discussion: """
      The product as it is must come out clean, every mutant must be killed, else the exit status is
      1. Jepsen-style/Mutants/README.md says how one is written.
      """)

  @Option(help: "How many of CI's seeds a mutant has to survive; without it, all.")
  var seeds = Int.max

  @Option(name: .customLong("only"), parsing: .upToNextOption, help: "Only these mutants.")
  var names: [String] = []

  @Option(help: "The folder that holds Package.swift.")
  var root = "."

  @Option(name: .customLong("keep"), help: "Where the copy is built, and stays for the next time.")
  var folder = ".build-mutants"

  func validate() throws {
    guard seeds > 0 else { throw ValidationError("--seeds takes 1 or more") }
  }

  func run() throws {
    let catalog = try MutantCatalog(root: root)
    let known = catalog.mutants.map(\.name)
    for name in names where !known.contains(name) { throw ValidationError("no mutant \(name)") }
    let startTime = ContinuousClock.now
    let chosen = zip(1..., catalog.mutants).filter { names.isEmpty || names.contains($1.name) }
    var summary = MutationTestSummary()
    try simulate(chosen.filter { $1.test == nil }, catalog, &summary)
    try test(chosen.filter { $1.test != nil }, catalog, &summary)
    print("\(summary), in \(startTime.duration(to: .now).components.seconds) s")
    if !summary.allKilled { throw ExitCode(1) }
  }

  private func simulate(
    _ mutants: [(Int, Mutant)], _ catalog: MutantCatalog, _ summary: inout MutationTestSummary
  ) throws {
    guard !mutants.isEmpty else { return }
    let program = try MutatedPackage(catalog, in: folder).buildSimulator()
    let shared = Mutex(summary)
    let threads = ProcessInfo.processInfo.activeProcessorCount
    try WorkQueue.run(count: mutants.count, threads: threads) { queue in
      while let index = queue.next() {
        let result = try Self.search(program, mutants[index].0, mutants[index].1, seeds: seeds)
        shared.withLock { $0.report(result, catalog) }
      }
    }
    summary = shared.withLock { $0 }
  }

  /// Runs CI's seeds with a mutant enabled, until one fails.
  private static func search(
    _ program: String, _ number: Int, _ mutant: Mutant, seeds: Int
  ) throws -> MutationTestResult {
    let worker = WorkerProcess(
      program, environment: [MutatedPackage.variable: "\(number)"], showsErrors: false)
    let name = mutant.name
    let jobs = SimulationSuite.allJobs(preferring: mutant.profile, nodes: mutant.nodes)
      .prefix(seeds)
    for (count, job) in zip(1..., jobs) {
      guard let violation = try worker.run(job).violation else { continue }
      // A job that fails by itself in this build would kill every survivor.
      if let own = try WorkerProcess(program, showsErrors: true).run(job).violation {
        print("the product itself fails: \(job.replay)    # \(own.promise)")
        throw ExitCode(1)
      }
      return MutationTestResult(
        name: name, outcome: .detected(violation.promise), seeds: count, replay: job.replay)
    }
    return MutationTestResult(name: name, outcome: .survived, seeds: jobs.count, replay: "")
  }

  private func test(
    _ mutants: [(Int, Mutant)], _ catalog: MutantCatalog, _ summary: inout MutationTestSummary
  ) throws {
    guard let (_, first) = mutants.first else { return }
    let run = MutantTestRunner(
      bundle: try MutatedPackage(catalog, in: folder + "/tested").buildTests())
    // If the runner cannot set its limits, every test fails, and every mutant would seem killed.
    if try run.run(first, number: 0).outcome.isKill {
      print("\(first.test ?? "") fails under the runner's time limits with no mutant enabled")
      throw ExitCode(1)
    }
    for (number, mutant) in mutants { summary.report(try run.run(mutant, number: number), catalog) }
  }
}

/// The aggregated results of all mutants.
struct MutationTestSummary: CustomStringConvertible {
  private var results: [MutationTestResult] = []

  var allKilled: Bool { results.allSatisfy(\.outcome.isKill) }

  /// Records a result and prints its table row immediately.
  mutating func report(_ result: MutationTestResult, _ catalog: MutantCatalog) {
    results.append(result)
    let mutant = catalog.mutants.first { $0.name == result.name }
    let pitfalls = mutant?.pitfalls.map(String.init).joined(separator: ",") ?? ""
    let name = result.name.padding(toLength: 40, withPad: " ", startingAt: 0)
    let numbers = pitfalls.padding(toLength: 9, withPad: " ", startingAt: 0)
    let seeds = String(repeating: " ", count: max(0, 4 - String(result.seeds).count))
    print(
      "\(name) \(numbers)\(seeds)\(result.seeds)  \(result.outcome.text)"
        + (result.outcome.isKill ? "  (\(result.replay))" : ""))
    fflush(nil)
  }

  var description: String {
    let killed = results.filter(\.outcome.isKill).map(\.seeds).sorted()
    guard !killed.isEmpty else { return "killed 0 of \(results.count)" }
    let killedEarly = killed.filter { $0 <= 1000 }.count
    return """
      killed \(killed.count) of \(results.count), \(killedEarly) of them within 1,000 seeds; \
      median \(killed[killed.count / 2]), most \(killed.last ?? 0) seeds
      """
  }
}

extension MutationTestResult.Outcome {
  fileprivate var text: String {
    switch self {
    case .detected(let violation): violation
    case .hung: "a run does not end"
    case .survived: "SURVIVED"
    }
  }
}
