import Dispatch
import Glibc
import Testing

/// Aborts the test run, naming the test, if a test hangs. `.timeLimit` only cancels the task, which
/// does not interrupt a blocked call.
struct WatchdogTrait: SuiteTrait, TestTrait, TestScoping {
  let timeout: Duration

  /// The timeout applies to each test, not to the suite as a whole.
  var isRecursive: Bool { true }

  func provideScope(
    for test: Test, testCase: Test.Case?, performing body: @Sendable () async throws -> Void
  ) async throws {
    guard testCase != nil else { return try await body() }
    let timer = DispatchSource.makeTimerSource()
    timer.setEventHandler {
      // The output of earlier tests may still be buffered.
      fflush(nil)
      fatalError("\(test.displayName ?? test.name): not over after \(timeout)")
    }
    timer.schedule(deadline: .now() + .seconds(Int(timeout.components.seconds)))
    timer.activate()
    defer { timer.cancel() }
    try await body()
  }
}

extension Trait where Self == WatchdogTrait {
  static func watchdog(after timeout: Duration) -> Self { WatchdogTrait(timeout: timeout) }
}
