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
    for line in text.split(separator: "\n") {
      let fields = line.prefix { $0 != "#" }.split(separator: " ")
      if fields.isEmpty { continue }
      let names = fields.dropFirst(3).flatMap { $0.split(separator: ",") }.map(String.init)
      guard fields.count == 4, !names.isEmpty, let seed = UInt64(fields[0]),
        let nodes = Int(fields[1]), (1...7).contains(nodes),
        let profile = FaultProfile(rawValue: String(fields[2]))
      else { throw ParseError(description: "not \"seed nodes profile situations\": \(line)") }
      for name in names
      where Situation(rawValue: name) == nil && SimulatorExemption(rawValue: name) == nil {
        throw ParseError(description: "\(name) is no situation or exemption: \(line)")
      }
      let simulation = Simulation(seed: seed, nodes: nodes, profile: profile)
      seeds.append(RegressionSeed(simulation: simulation, required: names))
    }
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
