internal import NIOConcurrencyHelpers
internal import ProcessSupport

/// Tracks one node's worker threads, so that a program that embeds the node can stop them and wait
/// until they no longer access the data directory.
package final class WorkerThreadGroup: Sendable {
  private struct State {
    var stops: [ObjectIdentifier: (stop: @Sendable () -> Void, mayHang: Bool)] = [:]
    var waiters: [CheckedContinuation<Void, Never>] = []
  }

  @TaskLocal static var current: WorkerThreadGroup?
  private let state = NIOLockedValueBox(State())

  package init() {}

  /// Runs `body`, and adds the workers that it creates to the group.
  package func collect<Result>(_ body: () throws -> Result) rethrows -> Result {
    try Self.$current.withValue(self, operation: body)
  }

  /// Stops every worker thread once its queued jobs are done, and returns when all have finished.
  /// Those that may hang are abandoned after a timeout.
  package func stop() async {
    let workers = state.withLockedValue(\.stops)
    for worker in workers.values { worker.stop() }
    let timeout = Task {
      try await Task.sleep(for: .seconds(ExternalPath.timeoutSeconds))
      for (id, worker) in workers where worker.mayHang { remove(id) }
    }
    defer { timeout.cancel() }
    await withCheckedContinuation { waiter in
      state.withLockedValue { state in
        if state.stops.isEmpty { waiter.resume() } else { state.waiters.append(waiter) }
      }
    }
  }

  func add(_ worker: WorkerThread<some Sendable>, mayHang: Bool) {
    state.withLockedValue { $0.stops[ObjectIdentifier(worker)] = ({ worker.stop() }, mayHang) }
  }

  func remove(_ worker: ObjectIdentifier) {
    state.withLockedValue { state in
      state.stops[worker] = nil
      while state.stops.isEmpty, let waiter = state.waiters.popLast() { waiter.resume() }
    }
  }
}
