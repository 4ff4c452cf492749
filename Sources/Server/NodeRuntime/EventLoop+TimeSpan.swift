package import Determinism
internal import LoopEnvironment
package import NIOCore

extension EventLoop {
  /// Runs `body` after `delay`. It must be called on this loop.
  @discardableResult
  package func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> Scheduled<Void> {
    scheduleTimer(in: .nanoseconds(Int64(clamping: delay.nanoseconds)), body)
  }
}
