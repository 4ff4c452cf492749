internal import Faults
internal import SimulatedWorld

/// The fixed seeds that guard a commit. Together they must kill every mutant that names no test.
package enum SimulationSuite: String, CaseIterable, Sendable {
  /// What `scripts/test` runs.
  case `default`
  /// What CI runs in addition.
  case landing

  /// The jobs, those that take longest first.
  package var jobs: [SimulationJob] { groups.flatMap(\.self) }

  private var groups: [[SimulationJob]] {
    switch self {
    case .default:
      [
        Self.seeds(1...50, .hosts), Self.seeds(1...500, .swarm), Self.seeds(1...100, .quotas),
        Self.seeds(1...60, .files), Self.seeds(1...100, .backups), Self.seeds(1...40, .upgrades),
      ]
    case .landing:
      [
        [.orders], [.deaths], Self.seeds(51...100, .hosts), Self.seeds(501...600, .swarm),
        Self.seeds(1...100, .disks), Self.seeds(1...150, .machines), Self.seeds(1...100, .members),
        Self.seeds(1...250, .network), Self.seeds(1...20, .calm), Self.seeds(41...140, .upgrades),
        // Larger clusters rarely tear the same write on a majority.
        Self.seeds(1...60, .disks, nodes: 1), Self.seeds(1...60, .disks, nodes: 2),
        Self.seeds(61...160, .files), Self.seeds(1...30, .files, nodes: 1),
      ]
    }
  }

  private static func seeds(
    _ seeds: ClosedRange<UInt64>, _ profile: FaultProfile, nodes: Int? = nil
  ) -> [SimulationJob] {
    seeds.map { .seed(Simulation(seed: $0, nodes: nodes, profile: profile)) }
  }

  /// The jobs of all suites, in an order that finds a bug early: every other job matches the hints,
  /// and the rest rotate through the profiles.
  /// - Parameter profile: The name of a fault profile, `orders` or `deaths`.
  package static func allJobs(preferring profile: String?, nodes: Int?) -> [SimulationJob] {
    func isPreferred(_ job: SimulationJob) -> Bool {
      switch job {
      case .seed(let simulation):
        (profile ?? simulation.profile.rawValue) == simulation.profile.rawValue
          && (nodes ?? simulation.nodes) == simulation.nodes
      case .orders: profile == "orders"
      case .deaths: profile == "deaths"
      }
    }
    // A search takes as long as many seeds, and finds few bugs.
    let searches: [SimulationJob] = [.orders, .deaths]
    let seeds = interleaved(allCases.flatMap(\.groups)).filter { !searches.contains($0) }
    let all = seeds + searches
    return interleaved([all.filter(isPreferred), all.filter { !isPreferred($0) }])
  }

  private static func interleaved(_ groups: [[SimulationJob]]) -> [SimulationJob] {
    (0..<(groups.map(\.count).max() ?? 0)).flatMap { index in
      groups.compactMap { index < $0.count ? $0[index] : nil }
    }
  }
}
