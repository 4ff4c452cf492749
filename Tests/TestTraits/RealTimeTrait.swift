import Glibc
package import Testing

/// A trait for suites that wait for sockets, threads, child processes or timers. Use it with
/// `.serialized`.
///
/// Parallel tests share one thread per core, so such suites would time out next to CPU-bound tests,
/// and together could block every thread. They run one at a time, after the other tests.
package struct RealTimeTrait: SuiteTrait, TestScoping {
  private static let queue = SuiteQueue()

  /// Runs the suite once no other real-time suite is running.
  package func provideScope(
    for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
  ) async throws {
    await Self.queue.enter()
    do {
      try await function()
    } catch {
      await Self.queue.leave()
      throw error
    }
    await Self.queue.leave()
  }

  private actor SuiteQueue {
    private var waiters: [CheckedContinuation<Void, Never>] = []
    private var isBusy = false
    private var wasIdle = false

    func enter() async {
      if isBusy { await withCheckedContinuation { waiters.append($0) } }
      isBusy = true
      // The test runner does not expose which tests are running, so wait for CPU usage to drop.
      while !wasIdle, !Task.isCancelled {
        let before = clock()
        try? await Task.sleep(for: .milliseconds(500))
        wasIdle = clock() - before < 25_000
      }
    }

    func leave() {
      if waiters.isEmpty { isBusy = false } else { waiters.removeFirst().resume() }
    }
  }
}

extension Trait where Self == RealTimeTrait {
  /// Runs the suite on its own, after the CPU-bound tests.
  package static var realTime: Self { Self() }
}
