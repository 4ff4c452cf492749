import ArgumentParser
import Foundation
import SimulatedWorld

/// `faultlab shrink`: reduces a failing simulation to a smaller one that violates the same
/// invariant.
struct ShrinkCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "shrink",
    abstract: "Finds a smaller run that breaks the same promise, and prints its replay.",
    discussion: "Exit status: 0 when the seed fails and was shrunk, 1 when it does not fail.")

  @Argument(help: "The seed.")
  var seed: UInt64

  @Option(help: "How many runs to try.")
  var limit = 400

  @OptionGroup var world: SimulationOptions
  @OptionGroup var reductionOptions: SimulationShrinkOptions

  func run() throws {
    var simulation = world.simulation(seed)
    simulation.reduction = reductionOptions.reduction
    guard var shrinker = FailureShrinker(simulation, limit: limit, run: Self.runInSubprocess) else {
      print("\(simulation.replay): no promise is broken")
      throw ExitCode(1)
    }
    let before = shrinker.outcome
    shrinker.shrink()
    let after = shrinker.outcome
    print(before.promise ?? "")
    print("nodes       \(simulation.nodes) → \(shrinker.simulation.nodes)")
    print("faults      \(before.tally.faultsInjected) → \(after.tally.faultsInjected)")
    print("operations  \(before.tally.operations) → \(after.tally.operations)")
    print("events      \(before.tally.events) → \(after.tally.events)")
    print("seconds     \(Self.seconds(before)) → \(Self.seconds(after))")
    print("in \(shrinker.attempts) runs:")
    print(shrinker.simulation.replay)
  }

  private static func seconds(_ outcome: FailureShrinker.Outcome) -> String {
    String(format: "%.1f", Double(outcome.tally.simulated) / 1e9)
  }

  /// Runs the simulation in a subprocess, so that a crash does not end the search.
  private static func runInSubprocess(_ simulation: Simulation) -> FailureShrinker.Outcome {
    let pipe = Pipe()
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
    process.arguments =
      simulation.replay.split(separator: " ").dropFirst().map(String.init)
      + ["--tally"]
    process.standardOutput = pipe
    process.standardError = FileHandle.nullDevice
    guard (try? process.run()) != nil else {
      return FailureShrinker.Outcome(promise: nil, tally: SimulationStatistics())
    }
    try? pipe.fileHandleForWriting.close()
    let output = pipe.fileHandleForReading.readDataToEndOfFile()
    process.waitUntilExit()
    guard let result = try? JSONDecoder().decode(ReplayResult.self, from: output) else {
      return FailureShrinker.Outcome(
        promise: "the product's own check", tally: SimulationStatistics())
    }
    return FailureShrinker.Outcome(promise: result.promise, tally: result.tally)
  }
}

/// The result that a replay subprocess reports to `faultlab shrink`.
struct ReplayResult: Codable {
  let promise: String?
  let tally: SimulationStatistics
}
