import Dispatch
import Glibc
import SimulatedWorld
import Synchronization

/// Runs many simulations in parallel and aggregates their results.
final class SimulationBatch: Sendable {
  /// The result of one simulation.
  struct Outcome {
    let simulation: Simulation
    let statistics: SimulationStatistics
    /// The violated invariant, or what a regression seed has missed.
    let failure: String?
  }

  private struct State {
    var next = 0
    var isStopped = false
    var summary = BatchSummary()
    /// The final hash of each simulation, in input order.
    var hashes: [UInt64]
    /// The total CPU time of all threads, in seconds.
    var seconds = 0.0
  }

  private let regressions: [RegressionSeed]
  /// Begins with the regression seeds.
  private let simulations: [Simulation]
  private let state: Mutex<State>

  /// Runs the simulations, stopping at the first failure unless `keepGoing` is set.
  /// - Parameter onResult: Called after each simulation, by one thread at a time.
  init(
    _ others: [Simulation], after regressions: [RegressionSeed], jobs: Int, keepGoing: Bool,
    onResult: @escaping @Sendable (_ done: Int, Outcome) -> Void
  ) {
    self.regressions = regressions
    simulations = regressions.map(\.simulation) + others
    state = Mutex(State(hashes: Array(repeating: 0, count: simulations.count)))
    DispatchQueue.concurrentPerform(iterations: jobs) { job in
      let startTime = Self.processorTime
      while let index = nextIndex() { run(index, in: job, keepGoing, onResult) }
      let spent = Self.processorTime - startTime
      state.withLock { $0.seconds += spent }
    }
  }

  var passed: Bool { state.withLock { $0.summary.passed } }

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
    let regression = index < regressions.count ? regressions[index] : nil
    let failure = report.violation?.description ?? regression?.problem(with: report.tally)
    state.withLock { state in
      state.summary.add(
        report.tally, of: simulation, failed: failure != nil, isRegression: regression != nil)
      state.hashes[index] = report.hash
      state.isStopped = state.isStopped || (failure != nil && !keepGoing)
      onResult(
        state.summary.runs,
        Outcome(simulation: simulation, statistics: report.tally, failure: failure))
    }
  }

  private static var processorTime: Double {
    var time = timespec()
    guard clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time) == 0 else { return 0 }
    return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
  }

  /// A human-readable summary of the batch.
  var summary: String { state.withLock { $0.summary.text(processorSeconds: $0.seconds) } }
}
