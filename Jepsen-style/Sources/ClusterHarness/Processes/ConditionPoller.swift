internal import Glibc

/// Waits for a state change in another process or the kernel, blocking the thread.
package enum ConditionPoller {
  /// Checks the condition every millisecond and returns whether it became true. Only the pauses
  /// count towards `milliseconds`, so a busy machine gets more time.
  @discardableResult
  package static func wait(_ milliseconds: Int, until condition: () throws -> Bool) rethrows -> Bool
  {
    for _ in 0..<milliseconds {
      if try condition() { return true }
      usleep(1000)
    }
    return try condition()
  }
}

/// An awaited condition was not met in time.
package struct WaitTimeoutError: Error, CustomStringConvertible {
  package let description: String

  package init(description: String) { self.description = description }
}

/// Polls `probe` until it returns a value. Throws `WaitTimeoutError` after `timeout`.
package func eventually<Value>(
  _ condition: String, within timeout: Duration = .seconds(40),
  _ probe: () async throws -> Value?
) async throws -> Value {
  let deadline = ContinuousClock.now + timeout
  // Most conditions hold within milliseconds. The others must not keep a core busy.
  var pause = Duration.milliseconds(2)
  while true {
    if let value = try await probe() { return value }
    guard ContinuousClock.now < deadline else {
      throw WaitTimeoutError(description: "waited \(timeout) in vain until \(condition)")
    }
    try await Task.sleep(for: pause)
    pause = min(pause * 5 / 4, .milliseconds(20))
  }
}
