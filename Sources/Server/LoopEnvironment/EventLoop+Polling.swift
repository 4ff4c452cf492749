package import NIOCore

extension EventLoop {
  /// Runs the next part of a long job after the loop has had time to poll its sockets. Must be
  /// called on the loop.
  ///
  /// NIO polls only when no task is due, so `execute` does not yield. Neither does a timer that
  /// expires during the work that the caller has deferred, so the timer is set after that work.
  package func scheduleAfterPoll(in delay: TimeAmount = .zero, _ body: @escaping () -> Void) {
    schedule(afterTasks: Limits.deferredTaskDepth, in: max(delay, Limits.pollDelay), body)
  }

  private func schedule(afterTasks depth: Int, in delay: TimeAmount, _ body: @escaping () -> Void) {
    guard depth == 0 else {
      return assumeIsolated().execute { self.schedule(afterTasks: depth - 1, in: delay, body) }
    }
    assumeIsolated().scheduleTask(in: delay, body)
  }
}
