internal import ArgumentParser
internal import Exemptions

/// `faultlab exemptions`: lists the exemptions, or checks the counts of a Go or Python trial.
struct ExemptionsCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "exemptions",
    abstract: "Lists what the checks let pass, or compares a trial's counts with the ceilings.",
    discussion: "Exit status: 0 no count is above its ceiling, 1 one is.")

  @Argument(
    help: ArgumentHelp(
      "How often an exemption of the live trials applied, and how often it could have.",
      valueName: "name=count/opportunities"))
  var counts: [String] = []

  func run() throws {
    guard !counts.isEmpty else {
      list(SimulatorExemption.self, under: "Simulator (ceilings of the profile swarm)")
      list(LiveExemption.self, under: "Live trials")
      return
    }
    let tally = try tally()
    for line in tally.lines { printLine(line) }
    if !tally.passed { throw ExitCode(1) }
  }

  func tally() throws -> LiveExemptionTally {
    var tally = LiveExemptionTally()
    for argument in counts {
      let parts = argument.split(separator: "=", omittingEmptySubsequences: false)
      let numbers = parts.last?.split(separator: "/", omittingEmptySubsequences: false) ?? []
      guard parts.count == 2, numbers.count == 2, let count = UInt32(numbers[0]),
        let total = UInt32(numbers[1])
      else { throw ValidationError("\(argument) is not of the form NAME=COUNT/OPPORTUNITIES") }
      guard let exemption = LiveExemption(rawValue: String(parts[0])) else {
        throw ValidationError("\(parts[0]) is no exemption of the live trials: see LiveExemption")
      }
      tally.record(exemption, Int(count), in: Int(total))
    }
    return tally
  }

  private func list<Key: Exemption>(_: Key.Type, under heading: String) {
    printLine(heading)
    for key in Key.allCases {
      let ceiling = key.ceiling
      printLine(
        "  \(key.rawValue): at most \(ceiling.count) in \(ceiling.opportunities) \(ceiling.unit)"
          + (ceiling.slack > 0 ? ", plus \(ceiling.slack)" : "") + "\n    \(key.reason)")
    }
  }
}
