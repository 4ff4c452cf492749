import ArgumentParser
import Determinism
import SimulatedWorld

/// Command-line options that remove faults and client load from a replayed simulation. `faultlab
/// shrink` prints them to reproduce a minimized failure.
struct SimulationShrinkOptions: ParsableArguments {
  @Option(help: "Faults that are not injected, by number: 3,7-19.")
  var without = ""

  @Option(help: "When faults and clients end: 4.2s, 4200ms.")
  var until: SimulatedDurationArgument?

  @Option(help: "At most so many clients.")
  var clients: Int?

  @Option(help: "At most so many operations.")
  var operations: Int?

  @Option(
    help: ArgumentHelp(
      "What does not happen: "
        + SimulationReduction.BackgroundFault.allCases.map(\.rawValue).joined(separator: ",")))
  var tame = ""

  func validate() throws {
    guard SimulationReduction.ranges(without) != nil else {
      throw ValidationError("--without takes numbers and ranges of them: 3,7-19")
    }
    let names = tame.split(separator: ",")
    guard names.allSatisfy({ SimulationReduction.BackgroundFault(rawValue: String($0)) != nil })
    else {
      throw ValidationError("--tame takes words separated by commas, see --help")
    }
  }

  var reduction: SimulationReduction {
    var reduction = SimulationReduction()
    reduction.without = SimulationReduction.ranges(without) ?? []
    reduction.until = until?.span
    reduction.clients = clients
    reduction.operations = operations
    reduction.tame = tame.split(separator: ",").compactMap {
      SimulationReduction.BackgroundFault(rawValue: String($0))
    }
    return reduction
  }
}

/// A command-line argument for a duration of simulated time, such as `4.2s` or `4200ms`.
struct SimulatedDurationArgument: ExpressibleByArgument {
  let span: TimeSpan

  init?(argument: String) {
    let isMilliseconds = argument.hasSuffix("ms")
    guard isMilliseconds || argument.hasSuffix("s"),
      let number = Double(argument.dropLast(isMilliseconds ? 2 : 1)), number >= 0, number < 1e9
    else { return nil }
    span = .microseconds(UInt64(number * (isMilliseconds ? 1e3 : 1e6)))
  }
}
