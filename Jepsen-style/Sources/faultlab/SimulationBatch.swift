import Dispatch
import Faults
import Glibc
import SimulatedWorld
import Synchronization

/// Runs many simulations in parallel and aggregates their results.
final class SimulationBatch: Sendable {
  /// The result of one simulation.
  struct Outcome {
    let replay: String
    let violation: SimulationViolation?
  }

  private struct State {
    var next = 0
    var done = 0
    var failed = 0
    var isStopped = false
    var total = SimulationStatistics()
    /// The final hash of each simulation, in input order.
    var hashes: [UInt64]
    /// The total CPU time of all threads, in seconds.
    var seconds = 0.0
  }

  private let simulations: [Simulation]
  private let state: Mutex<State>

  /// Runs the simulations, stopping at the first failure unless `keepGoing` is set.
  /// - Parameter onResult: Called after each simulation, by one thread at a time.
  init(
    _ simulations: [Simulation], jobs: Int, keepGoing: Bool,
    onResult: @escaping @Sendable (_ done: Int, Outcome) -> Void
  ) {
    self.simulations = simulations
    state = Mutex(State(hashes: Array(repeating: 0, count: simulations.count)))
    DispatchQueue.concurrentPerform(iterations: jobs) { job in
      let startTime = Self.processorTime
      while let index = nextIndex() { run(index, in: job, keepGoing, onResult) }
      let spent = Self.processorTime - startTime
      state.withLock { $0.seconds += spent }
    }
  }

  var failed: Int { state.withLock { $0.failed } }

  /// The fault classes that no simulation injected.
  var uncoveredFaultClasses: [FaultClass] { state.withLock { $0.total.faults.missing } }

  /// A hash over the final hashes of all simulations, in input order.
  var hash: UInt64 {
    state.withLock { $0.hashes.reduce(0) { ($0 ^ $1) &* 0x9e37_79b9_7f4a_7c15 } }
  }

  private func nextIndex() -> Int? {
    state.withLock { state in
      guard !state.isStopped, state.next < simulations.count else { return nil }
      state.next += 1
      return state.next - 1
    }
  }

  private func run(
    _ index: Int, in job: Int, _ keepGoing: Bool, _ onResult: @Sendable (Int, Outcome) -> Void
  ) {
    let simulation = simulations[index]
    CrashSeedReporter.set("\(simulation.replay)\n", job: job)
    let report = simulation.run()
    state.withLock { state in
      state.total += report.tally
      state.hashes[index] = report.hash
      state.done += 1
      if report.violation != nil { state.failed += 1 }
      state.isStopped = state.isStopped || (report.violation != nil && !keepGoing)
      onResult(state.done, Outcome(replay: simulation.replay, violation: report.violation))
    }
  }

  private static var processorTime: Double {
    var time = timespec()
    guard clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0 else { return 0 }
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
  }

  /// A human-readable summary of the batch.
  var summary: String {
    state.withLock { state in
      let total = state.total
      let simulated = Double(total.simulated) / 1e9
      let factor = state.seconds > 0 ? Int(simulated / state.seconds) : 0
      return """
        \(state.done) seeds, \(state.failed) failed; \(Int(simulated)) s simulated in \
        \(Int(state.seconds)) s of one processor: \(factor) times real time
        \(total.events) events, \(total.turns) turns, \(total.frames) frames, \
        \(total.elections) elections, \(total.addressMoves) moves of the address, \
        \(total.serviceMoves) of service addresses
        \(total.unitStarts) starts of managed units, \(total.failedHooks) failed hooks, \
        \(total.witnessTerms) elections won by witnesses
        \(total.snapshots) snapshots, \(total.installs) installed
        \(total.recalledToReplicate) entries read back for followers, \(total.recalledToRepair) \
        for repairs, \(total.recalledToApply) to apply; \(total.vainRecalls) times in vain
        \(total.operations) operations: \(total.answered) answered, \(total.unknown) unknown; \
        \(total.leaseReads) reads from a lease
        \(total.reinforced) quorums reinforced, \(total.blocked) runs blocked by faulty disks
        \(total.offices) leaders brought everybody into step without an election; \
        \(total.promisesTried) times as many failed as a status had allowed; \
        \(total.degradedPeriods) runs served beside degraded nodes; \
        \(total.raised) clusters were raised to a newer level
        \(total.hungLeaders) leaders with a hung disk were replaced; \
        \(total.slowFailovers) failovers on slow disks
        \(total.leasesEnded) leases ended, \(total.locks) locks granted; \(total.revisionsWatched) \
        revisions told to watches, which went on at another node \(total.watchesResumed) times
        \(total.staleReads) stale reads after a start, \(total.staleReadsWithoutLeader) of them \
        without a leader; \(total.changesWithFailedNodes) changes of voters beside a failed node, \
        \(total.demotionsRejected) rejected demotions
        forwarded writes: \(total.writesWithoutResponse) completed without a response, \
        \(total.writesResent) resent, \(total.writesHiddenBySnapshot) hidden by a snapshot; \
        \(total.barriers) barriers
        \(total.leaderBatches) batches of several leaders sent to observers; \
        \(total.plannedHandovers) planned handovers under load
        \(total.movesInterrupted) moves of service addresses interrupted by a change of leader
        \(total.connectionsKept) balanced connections kept through a failover; \
        \(total.redefinitionsAtRest) groups changed at rest
        pins: \(total.pinsRequested) requested, \(total.pinsKept) kept without Quoin, \
        \(total.forcedPinsAdopted) forced and adopted, \(total.pinnedHostsRebooted) hosts rebooted
        faults: \(Self.list(total.faults))
        never injected: \(Self.names(total.faults.missing))
        """
    }
  }

  private static func list(_ counts: FaultCounts) -> String {
    FaultClass.allCases.filter { counts[$0] > 0 }.map { "\(counts[$0]) \($0)" }
      .joined(separator: ", ")
  }

  private static func names(_ faults: [FaultClass]) -> String {
    faults.isEmpty ? "nothing" : faults.map { "\($0)" }.joined(separator: ", ")
  }
}
