internal import Exemptions
internal import Faults

/// Adds up the runs of a batch, and judges each profile's ceilings, floors and fault coverage.
package struct BatchSummary: Sendable {
  /// The runs that share their ceilings and floors.
  private struct Group {
    let profile: FaultProfile
    /// One or two voters never reach many situations, and lose their quorum more often.
    let isSmall: Bool
    var runs = 0
    var total = SimulationStatistics()
    var runsReaching = Counts<Situation>()
    var runsExempted = Counts<SimulatorExemption>()

    var name: String { profile.rawValue + (isSmall ? " with one or two voters" : "") }

    var exemptions: ExemptionReport {
      let workload: SimulatorExemption.Workload =
        isSmall ? .other : profile == .swarm ? .swarm : profile == .hosts ? .hosts : .other
      return ExemptionReport(
        runsExempted, opportunities: { _ in runs }, ceiling: { $0.ceiling(for: workload) })
    }

    func floor(of situation: Situation) -> Int {
      isSmall ? 0 : situation.floor(in: runs, of: profile)
    }

    func line(for situation: Situation) -> String {
      "\(situation.rawValue): \(runsReaching[situation]) in \(runs) runs, "
        + "floor \(floor(of: situation)) (\(total.situations[situation]) times)"
    }
  }

  /// In this many runs, `swarm` must inject every class of fault.
  static let runsForFaultCoverage = 500

  package private(set) var runs = 0
  /// The number of runs that failed.
  package private(set) var failed = 0
  package private(set) var total = SimulationStatistics()
  private var groups: [Group] = []

  package init() {}

  /// - Parameter isRegression: Such a seed was chosen for what it reaches, so it counts towards no
  ///   ceiling or floor.
  package mutating func add(
    _ statistics: SimulationStatistics, of simulation: Simulation, failed hasFailed: Bool,
    isRegression: Bool = false
  ) {
    runs += 1
    if hasFailed { failed += 1 }
    total += statistics
    guard !isRegression else { return }
    let (profile, isSmall) = (simulation.profile, simulation.nodes < 3)
    let index = groups.firstIndex { $0.profile == profile && $0.isSmall == isSmall } ?? groups.count
    if index == groups.count { groups.append(Group(profile: profile, isSmall: isSmall)) }
    groups[index].runs += 1
    groups[index].total += statistics
    for situation in statistics.situations.keys { groups[index].runsReaching.add(situation) }
    for exemption in statistics.exemptions.keys { groups[index].runsExempted.add(exemption) }
  }

  package var passed: Bool { failed == 0 && problems.isEmpty }

  /// One message for each ceiling, floor or requirement of fault coverage that does not hold.
  package var problems: [String] {
    sortedGroups.flatMap { group in
      var problems = group.exemptions.failures
      for situation in Situation.allCases
      where group.runsReaching[situation] < group.floor(of: situation) {
        problems.append(
          "situation below its floor: \(group.line(for: situation)). \(situation.description)")
      }
      if group.profile == .swarm, !group.isSmall, group.runs >= Self.runsForFaultCoverage {
        problems += group.total.faults.missing.map { "fault never injected: \($0)" }
      }
      return problems.map { "\(group.name): \($0)" }
    }
  }

  /// The counts of each profile, followed by the problems and the totals.
  package func text(processorSeconds: Double) -> String {
    let simulated = Double(total.simulated) / 1e9
    let factor = processorSeconds > 0 ? Int(simulated / processorSeconds) : 0
    let totals = [
      "\(total.events) events, \(total.turns) event-loop iterations, \(total.frames) frames, "
        + "\(total.operations) operations, \(total.answered) of them successful",
      "\(runs) seeds, \(failed) failed; \(Int(simulated)) s simulated in "
        + "\(Int(processorSeconds)) s of one processor: \(factor) times real time",
    ]
    return (sortedGroups.flatMap(Self.lines) + problems + totals).joined(separator: "\n")
  }

  // Parallel runs end in any order.
  private var sortedGroups: [Group] { groups.sorted { $0.name < $1.name } }

  private static func lines(of group: Group) -> [String] {
    func list(_ names: [String]) -> String {
      names.isEmpty ? "nothing" : names.joined(separator: ", ")
    }
    let faults = group.total.faults
    let unreached = Situation.allCases.filter { group.runsReaching[$0] == 0 }
    let applied = zip(SimulatorExemption.allCases, group.exemptions.lines)
      .filter { group.runsExempted[$0.0] > 0 }
    var lines = ["\(group.name): situations"]
    lines += group.runsReaching.keys.map { "  " + group.line(for: $0) }
    lines.append("  never reached: \(list(unreached.map(\.rawValue)))")
    lines.append("\(group.name): exemptions")
    lines += applied.map { "  \($1) (\(group.total.exemptions[$0]) times)" }
    lines.append("  never applied: \(SimulatorExemption.allCases.count - applied.count) others")
    lines.append("\(group.name): faults")
    let injected = FaultClass.allCases.filter { faults[$0] > 0 }
    lines.append("  " + list(injected.map { "\(faults[$0]) \($0)" }))
    lines.append("  never injected: \(list(faults.missing.map { "\($0)" }))")
    return lines
  }
}
