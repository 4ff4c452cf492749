internal import Determinism
internal import Exemptions
public import Faults
public import Histories
internal import SimulatedHosts
internal import SimulatedStorage

/// One deterministic cluster simulation, defined by a seed.
public struct Simulation: Hashable, Sendable, Codable {
  /// The result of a simulation run.
  public struct Report: Sendable {
    /// A hash of all events. Equal for equal seeds, in every build.
    public let hash: UInt64
    /// The violated invariant, or nil if the run passed.
    public let violation: SimulationViolation?
    public let tally: SimulationStatistics
    /// The history of register operations, for external checkers.
    public let registers: [HistoryEvent]
    /// The history of list-append transactions.
    public let lists: [HistoryEvent]
  }

  public let seed: UInt64
  public internal(set) var nodes: Int
  public let profile: FaultProfile
  /// The parts of the run to omit when minimizing a failure.
  public var reduction = SimulationReduction()
  /// Makes all disks ignore syncs, to test that the simulator's checks detect the data loss.
  var disksIgnoreSyncs = false
  /// Makes hosts keep the virtual IP forever, to test that the simulator detects two holders. If
  /// `allowsMultipleHolders` is also set, two holders do not fail the simulation, which then checks
  /// that the data stays consistent.
  var fencesStayOpen = false
  var allowsMultipleHolders = false

  /// - Parameter nodes: The number of voters. If nil, the seed selects 3, 5 or 7.
  public init(seed: UInt64, nodes: Int? = nil, profile: FaultProfile = .swarm) {
    self.seed = seed
    self.profile = profile
    var random = SeededRandom(seed: seed)
    self.nodes = nodes ?? [3, 3, 5, 7].pick(&random)
  }

  /// The command line that reproduces this run.
  public var replay: String {
    (["faultlab replay \(seed) --nodes \(nodes) --profile \(profile.rawValue)"]
      + reduction.arguments).joined(separator: " ")
  }

  /// Runs the simulation.
  /// - Parameter tell: Receives one trace line per event, as described in Legend.md.
  public func run(tell: ((String) -> Void)? = nil) -> Report {
    var random = SeededRandom(seed: seed ^ 0x5157_4f49_4e00)
    var parameters = SwarmConfiguration(profile, nodes: nodes, &random)
    // `fencesStayOpen` makes hosts keep an address forever. It is meant to test only the cluster's
    // own virtual IP, so disable the other floating IPs (service addresses).
    if fencesStayOpen { parameters.services = 0 }
    parameters.nodes = nodes
    reduction.apply(to: &parameters)
    do throws(SimulationViolation) {
      let era = Era(
        seed: seed,
        mayHaveDisasters: [.swarm, .backups].contains(profile) && !fencesStayOpen
          && !disksIgnoreSyncs)
      let world = try SimulatedCluster(parameters, &random, trace: tell, era: era)
      var eras = [world]
      world.reduction = reduction
      for node in world.nodes { node.disk.ignoresSyncsUntracked = disksIgnoreSyncs }
      world.fencesStayOpen = fencesStayOpen
      for node in world.nodes { node.host?.kernel.neverReleases = fencesStayOpen }
      if allowsMultipleHolders { world.fleet?.exclusivity.toleratesOverlaps = true }
      var violation: SimulationViolation?
      do throws(SimulationViolation) {
        try world.runReadyNodes()
        world.startCleanUps(seed: seed)
        try world.runSafetyPhase()
        try world.runStableLeaderPhase()
        try world.runLivenessPhase()
        try world.runBackupPhase()
        try world.runAssessmentPhase()
        try SimulatedCluster.runLaterEras(&eras)
      } catch {
        violation = error
        eras.last?.note("!!", error.description)
      }
      return report(eras, violation)
    } catch {
      return Report(
        hash: 0, violation: error, tally: SimulationStatistics(), registers: [], lists: [])
    }
  }

  private func report(_ eras: [SimulatedCluster], _ violation: SimulationViolation?) -> Report {
    let (first, last) = (eras[0], eras[eras.count - 1])
    var total = SimulationStatistics()
    for world in eras { total += statistics(of: world) }
    (total.events, total.simulated) = (last.transcript.events, last.now.nanoseconds)
    return Report(
      hash: last.transcript.hash, violation: violation, tally: total,
      registers: first.registers.events, lists: first.lists.events)
  }

  private func statistics(of world: SimulatedCluster) -> SimulationStatistics {
    var statistics = world.statistics
    statistics.situations[.election] = world.oracle.elections
    statistics.exemptions += world.oracle.exemptions
    if let fleet = world.fleet {
      for host in fleet.hosts {
        statistics.situations[.vipClaimed] += host.vipClaims
        statistics.situations[.serviceAddressClaimed] += host.serviceClaims
        statistics.situations[.unitStarted] += host.unitStarts
        statistics.situations[.hookFailed] += host.programs.failedHooks
      }
      statistics.situations[.hostFault] = fleet.nemesis.injected.count
      statistics.exemptions += fleet.exclusivity.exemptions
      statistics.exemptions += fleet.reachability.exemptions
    }
    statistics.rivalHolders = world.fleet?.exclusivity.overlaps ?? 0
    statistics.faults += world.network.counts
    for node in world.nodes { statistics.faults += node.disk.counts }
    return statistics
  }
}
