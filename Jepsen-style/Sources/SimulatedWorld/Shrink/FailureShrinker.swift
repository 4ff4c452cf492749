internal import Determinism

/// Minimizes a failing simulation by reducing its nodes, duration, faults, clients and operations.
///
/// Each candidate is a full run, and is accepted only if it violates the same invariant.
public struct FailureShrinker {
  /// The result of one candidate run.
  public struct Outcome: Sendable {
    /// The violated invariant, or nil if the run passed.
    public let promise: String?
    public let tally: SimulationStatistics

    public init(promise: String?, tally: SimulationStatistics) {
      self.promise = promise
      self.tally = tally
    }
  }

  /// The smallest failing simulation found so far.
  public private(set) var simulation: Simulation
  public private(set) var outcome: Outcome
  /// The number of candidates tried.
  public private(set) var attempts = 0

  private let limit: Int
  private let run: (Simulation) -> Outcome
  private let original: SimulationStatistics
  private var omitted: [Int] = []

  /// Returns nil if the simulation does not fail.
  /// - Parameters:
  ///   - limit: The maximum number of candidates to try.
  ///   - run: Runs a simulation, in a subprocess if it may trap.
  public init?(
    _ simulation: Simulation, limit: Int = 400, run: @escaping (Simulation) -> Outcome
  ) {
    self.simulation = simulation
    self.limit = limit
    self.run = run
    outcome = run(simulation)
    original = outcome.tally
    if outcome.promise == nil { return nil }
  }

  /// Runs a simulation in the current process.
  public static func here(_ simulation: Simulation) -> Outcome {
    let report = simulation.run()
    return Outcome(promise: report.violation?.promise, tally: report.tally)
  }

  /// Applies all reductions until none succeeds or the attempt limit is reached.
  public mutating func shrink() {
    reduceNodes()
    var before: Simulation
    repeat {
      before = simulation
      reduceDuration()
      reduceFaults()
      reduceBackgroundFaults()
      reduceClients()
    } while simulation.reduction != before.reduction && attempts < limit
  }

  // Whether the failing run produced no statistics, which happens when its process crashes.
  private var lacksStatistics: Bool { outcome.tally.events == 0 }

  /// Keeps `candidate` when it fails in the same way.
  private mutating func tryCandidate(_ candidate: Simulation) -> Bool {
    guard attempts < limit, candidate != simulation else { return false }
    attempts += 1
    let found = run(candidate)
    // Reject a candidate with more events or faults than the original. Reducing a run changes its
    // timing, so it may fail later instead of sooner.
    let isLarger =
      found.tally.events > original.events || found.tally.faultsInjected > original.faultsInjected
    guard found.promise == outcome.promise, original.events == 0 || !isLarger else { return false }
    (simulation, outcome) = (candidate, found)
    return true
  }

  // Tries smaller clusters and keeps the smallest that fails in the same way. Each size is tried in
  // turn, because changing the node count produces a completely different simulation.
  private mutating func reduceNodes() {
    for nodes in 1..<max(1, simulation.nodes) {
      var candidate = simulation
      candidate.nodes = nodes
      if tryCandidate(candidate) { return }
    }
  }

  // Cuts the run off at the failure, then binary-searches for a shorter duration.
  private mutating func reduceDuration() {
    var longest = simulation.reduction.until?.milliseconds ?? 60_000
    let ended = outcome.tally.simulated / 1_000_000 + 1
    if ended > 1, ended < longest, tryDuration(ended) { longest = ended }
    var low: UInt64 = 0
    while longest - low > max(50, longest / 10), attempts < limit {
      let middle = (low + longest) / 2
      if tryDuration(middle) { longest = middle } else { low = middle }
    }
  }

  private mutating func tryDuration(_ milliseconds: UInt64) -> Bool {
    var candidate = simulation
    candidate.reduction.until = .milliseconds(milliseconds)
    return tryCandidate(candidate)
  }

  // Removes unnecessary faults by delta debugging (Zeller and Hildebrandt): it tries omitting long
  // ranges of consecutive faults first, and then shorter ones.
  private mutating func reduceFaults() {
    let drawn = lacksStatistics ? 512 : outcome.tally.faultsDrawn
    var kept = (0..<drawn).map { $0 + 1 }.filter { !omitted.contains($0) }
    var size = max(1, kept.count)
    while size >= 1, !kept.isEmpty, attempts < limit {
      var start = 0
      while start < kept.count, attempts < limit {
        let chunk = kept[start..<min(kept.count, start + size)]
        var candidate = simulation
        candidate.reduction.omit(omitted + chunk)
        if tryCandidate(candidate) {
          omitted += chunk
          kept.removeSubrange(chunk.indices)
        } else {
          start += size
        }
      }
      size /= 2
    }
  }

  private mutating func reduceBackgroundFaults() {
    for trait in SimulationReduction.BackgroundFault.allCases
    where !simulation.reduction.tame.contains(trait) {
      var candidate = simulation
      candidate.reduction.tame.append(trait)
      _ = tryCandidate(candidate)
    }
  }

  private mutating func reduceClients() {
    for count in [1, 2, 4, 8] where count < simulation.reduction.clients ?? .max {
      var candidate = simulation
      candidate.reduction.clients = count
      if tryCandidate(candidate) { break }
    }
    var low = -1
    var high = lacksStatistics ? 4096 : outcome.tally.operations
    while high - low > 1, attempts < limit {
      var candidate = simulation
      candidate.reduction.operations = (low + high) / 2
      if tryCandidate(candidate) { high = (low + high) / 2 } else { low = (low + high) / 2 }
    }
  }
}
