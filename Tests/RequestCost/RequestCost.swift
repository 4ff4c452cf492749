import ArgumentParser

/// Counts the instructions of a put and a get across all three nodes, from request bytes to
/// response bytes.
@main
struct RequestCost: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "RequestCost",
    abstract: "What a put and a get cost in instructions; scripts/instructions runs it.",
    subcommands: [RunCommand.self, CompareBaselineCommand.self])
}

/// Runs the workload. This is the command that valgrind profiles.
struct RunCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "run", abstract: "Runs the requests, each phase from one mark to the next.")

  func run() throws { try Workload.run() }
}
