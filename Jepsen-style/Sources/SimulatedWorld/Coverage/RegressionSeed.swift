internal import Exemptions
internal import Faults

/// A simulation that is kept for the rare situations or exemptions that it reaches. Any change to
/// the random draws gives a seed another run, so each must prove that it still reaches them.
package struct RegressionSeed: Hashable, Sendable {
  package struct ParseError: Error, Hashable, CustomStringConvertible {
    package let description: String
  }

  package let simulation: Simulation
  /// Names of `Situation` and `SimulatorExemption` cases.
  package let required: [String]

  /// Parses lines of the form `seed nodes profile name,name # comment`.
  package static func parse(_ text: String) throws(ParseError) -> [RegressionSeed] {
    var seeds: [RegressionSeed] = []
    let lines = text.drop { $0 == "\u{FEFF}" }
      .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
    for (number, line) in zip(1..., lines) {
      func error(_ reason: String) -> ParseError {
        ParseError(description: "line \(number): \(reason)")
      }
      let fields = line.prefix { $0 != "#" }.split { $0.isWhitespace || $0 == "," }.map(String.init)
      if fields.isEmpty { continue }
      guard fields.count >= 4, let seed = UInt64(fields[0]) else {
        throw error("expected \"seed nodes profile situations\", as --print-reached writes it")
      }
      guard let nodes = Int(fields[1]), (1...7).contains(nodes) else {
        throw error("the number of nodes must be 1 to 7")
      }
      guard let profile = FaultProfile(rawValue: fields[2]) else {
        throw error("\(fields[2]) is no profile")
      }
      let names = Array(fields[3...])
      for name in names
      where Situation(rawValue: name) == nil && SimulatorExemption(rawValue: name) == nil {
        throw error("\(name) is no situation or exemption")
      }
      let simulation = Simulation(seed: seed, nodes: nodes, profile: profile)
      seeds.append(RegressionSeed(simulation: simulation, required: names))
    }
    guard !seeds.isEmpty else { throw ParseError(description: "it lists no seed") }
    return seeds
  }

  /// The line that would require everything that a run has reached.
  package static func line(for simulation: Simulation, _ statistics: SimulationStatistics) -> String
  {
    "\(simulation.seed) \(simulation.nodes) \(simulation.profile.rawValue) "
      + statistics.reached.joined(separator: ",")
  }

  /// Why the seed is stale, or nil if its run has reached all that it must.
  package func problem(with statistics: SimulationStatistics) -> String? {
    let reached = statistics.reached
    let missed = required.filter { !reached.contains($0) }
    guard !missed.isEmpty else { return nil }
    return "stale regression seed: it no longer reaches \(missed.joined(separator: ", ")); "
      + "find another with `faultlab run --print-reached --profile \(simulation.profile.rawValue)`"
  }
}
