import Glibc
package import Testing

/// For suites that wait for sockets, threads, child processes or timers. Use it with `.serialized`.
///
/// Parallel tests share one thread for each core, so these would time out beside tests that
/// compute, and could block every thread beside each other. They take turns after the others.
package struct RealTimeTrait: SuiteTrait, TestScoping {
  private static let queue = Queue()

  /// Runs the suite when it is its turn.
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

  private actor Queue {
    private var waiters: [CheckedContinuation<Void, Never>] = []
    private var isTaken = false
    private var wasIdle = false

    func enter() async {
      if isTaken { await withCheckedContinuation { waiters.append($0) } }
      isTaken = true
      // The test runner does not say what else is running, but the processor time does.
      while !wasIdle, !Task.isCancelled {
        let before = clock()
        try? await Task.sleep(for: .milliseconds(500))
        wasIdle = clock() - before < 25_000
      }
    }

    func leave() {
      if waiters.isEmpty { isTaken = false } else { waiters.removeFirst().resume() }
    }
  }
}

extension Trait where Self == RealTimeTrait {
  /// See `RealTimeTrait`.
  package static var realTime: Self { Self() }
}
