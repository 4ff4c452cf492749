internal import Determinism

/// Repeats a task, one run at a time.
struct PeriodicTask: Sendable {
  let task: HostTask
  private let interval: TimeSpan
  private let timeout: TimeSpan?
  private(set) var running: UInt32?
  /// The next start, or the timeout of the current run.
  private(set) var nextDeadline = Instant(nanoseconds: 0)

  init(_ task: HostTask, every interval: TimeSpan, timeout: TimeSpan? = nil) {
    (self.task, self.interval, self.timeout) = (task, interval, timeout)
  }

  /// - Returns: whether a run has timed out.
  @discardableResult
  mutating func reconcile(_ context: inout HostingContext) -> Bool {
    guard context.now >= nextDeadline else { return false }
    guard running == nil else {
      cancel(&context)
      // Count the timeout toward the interval, because clients reach the backend until it is down.
      if case .checkBackend = task, let timeout {
        nextDeadline = context.now + nextDeadline.since(context.now + timeout)
        reconcile(&context)
      }
      return true
    }
    running = context.start(task)
    nextDeadline = timeout.map { context.now + $0 } ?? .distantFuture
    return false
  }

  /// - Returns: whether `id` is the current run.
  mutating func finish(_ id: UInt32, _ context: inout HostingContext) -> Bool {
    guard id == running else { return false }
    context.forget(id)
    (running, nextDeadline) = (nil, context.now + interval)
    return true
  }

  mutating func cancel(_ context: inout HostingContext) {
    if let id = running, finish(id, &context) { context.perform(.cancel(id)) }
  }
}
