import SimulatedWorld
import SimulationJobs
import Synchronization

/// Runs many simulations in worker processes and aggregates their results.
final class SimulationBatch: Sendable {
  /// The result of one job.
  struct Outcome {
    let job: SimulationJob
    let statistics: SimulationStatistics
    /// The violated invariant, or what a regression seed has missed.
    let failure: String?
  }

  private struct State {
    var done = 0
    var failed = 0
    var summary = BatchSummary()
    /// The final hash of each job, in input order.
    var hashes: [UInt64]
    var processorSeconds = 0.0
  }

  private let regressions: [RegressionSeed]
  /// Begins with the regression seeds.
  private let jobs: [SimulationJob]
  private let state: Mutex<State>

  init(_ others: [SimulationJob], after regressions: [RegressionSeed]) {
    self.regressions = regressions
    jobs = regressions.map { .seed($0.simulation) } + others
    state = Mutex(State(hashes: Array(repeating: 0, count: jobs.count)))
  }

  /// Runs the jobs, stopping at the first failure unless `keepGoing` is set.
  /// - Parameter onResult: Called after each job, by one thread at a time.
  func run(
    workers: Int, keepGoing: Bool, onResult: @escaping @Sendable (_ done: Int, Outcome) -> Void
  ) throws {
    try WorkQueue.run(count: jobs.count, threads: workers) { [self] queue in
      let worker = WorkerProcess(showsErrors: true)
      while let index = queue.next() {
        let result = try worker.run(jobs[index])
        state.withLock { state in
          let outcome = record(result, at: index, in: &state)
          if outcome.failure != nil, !keepGoing { queue.removeAll() }
          onResult(state.done, outcome)
        }
      }
    }
  }

  private func record(
    _ result: SimulationJob.Result, at index: Int, in state: inout State
  ) -> Outcome {
    let regression = index < regressions.count ? regressions[index] : nil
    let failure = result.violation?.description ?? regression?.problem(with: result.statistics)
    if case .seed(let simulation) = jobs[index] {
      state.summary.add(
        result.statistics, of: simulation, failed: failure != nil, isRegression: regression != nil)
    }
    state.done += 1
    if failure != nil { state.failed += 1 }
    state.hashes[index] = result.hash
    state.processorSeconds += result.processorSeconds
    return Outcome(job: jobs[index], statistics: result.statistics, failure: failure)
  }

  var passed: Bool { state.withLock { $0.failed == 0 && $0.summary.passed } }

  /// A hash over the final hashes of all jobs, in input order.
  var hash: UInt64 {
    state.withLock { $0.hashes.reduce(0) { ($0 ^ $1) &* 0x9e37_79b9_7f4a_7c15 } }
  }

  /// A human-readable summary of the batch.
  var summary: String { state.withLock { $0.summary.text(processorSeconds: $0.processorSeconds) } }
}
