import ArgumentParser
import Glibc

/// The root command of `faultlab`, the fault-injection test tool.
@main
struct FaultLab: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "faultlab",
    abstract: "Runs simulated clusters under faults, and checks recorded histories.",
    subcommands: [
      RunCommand.self, ReplayCommand.self, CheckCommand.self, MutantsCommand.self,
      ShrinkCommand.self, ExploreCommand.self, LiveCommand.self, LabCommand.self,
      ProbeCommand.self, ClientsCommand.self, FailoverCommand.self, DemonstrationCommand.self,
      AddressesCommand.self, ExemptionsCommand.self,
    ])
}

/// Prints a line and flushes it, so that a long run shows progress through a pipe.
func printLine(_ line: String) {
  print(line)
  fflush(nil)
}
