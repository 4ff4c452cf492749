import ArgumentParser
import Foundation
import SimulatedWorld
import SimulationJobs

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
    // The worker keeps a trap from ending the search.
    let worker = WorkerProcess(showsErrors: false)
    let found = FailureShrinker(simulation, limit: limit) { simulation in
      do {
        let result = try worker.run(.seed(simulation))
        return FailureShrinker.Outcome(promise: result.violation?.promise, tally: result.statistics)
      } catch {
        Self.exit(withError: error)
      }
    }
    guard var shrinker = found else {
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
}
