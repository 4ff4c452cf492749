import ArgumentParser
import Foundation
import SimulatedWorld

/// `faultlab replay`: runs one seed and prints one line per event.
struct ReplayCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "replay",
    abstract: "Runs one seed and prints what happens; Legend.md explains it.")

  @Argument(help: "The seed.")
  var seed: UInt64

  @Flag(help: "Only the verdict and the final hash.")
  var quiet = false

  @OptionGroup var world: SimulationOptions
  @OptionGroup var reductionOptions: SimulationShrinkOptions

  func run() throws {
    var simulation = world.simulation(seed)
    simulation.reduction = reductionOptions.reduction
    let report = quiet ? simulation.run() : simulation.run { Self.printLine($0) }
    let hash = String(report.hash, radix: 16)
    print("\(simulation.replay): hash \(hash), \(report.tally.events) events")
    if !quiet { print("reached: \(report.tally.reached.joined(separator: ", "))") }
    if let violation = report.violation {
      print(violation.description)
      throw ExitCode(1)
    }
  }

  // Writes a line to stdout without buffering, so that the last event is visible even if the
  // simulation crashes.
  private static func printLine(_ line: String) {
    var line = line + "\n"
    line.withUTF8 { _ = write(STDOUT_FILENO, $0.baseAddress, $0.count) }
  }
}
