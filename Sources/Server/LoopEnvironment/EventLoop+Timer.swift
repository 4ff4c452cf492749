package import NIOCore

extension EventLoop {
  /// Runs `body` after `delay`, unless the result is cancelled on this loop before then. Must be
  /// called on the loop.
  ///
  /// NIO collects all due tasks and then runs them, even those that an earlier one has cancelled.
  /// After a stall, a timeout would then follow the completion that it was waiting for.
  @discardableResult
  package func scheduleTimer(in delay: TimeAmount, _ body: @escaping () -> Void) -> Scheduled<Void>
  {
    var isCancelled = false
    let task = assumeIsolated().scheduleTask(in: delay) { if !isCancelled { body() } }
    task.futureResult.assumeIsolated().whenFailure { _ in isCancelled = true }
    return task
  }
}
