package import NIOCore

/// Runs the next batch of a long job after the event loop has served its sockets.
///
/// NIO polls only when no task is due. Two jobs with a timer each would prevent that, because each
/// timer expires during the other's batch. So a loop's jobs share one timer, which runs in two
/// halves: if another component's batch uses up the first, the loop polls during the second.
package final class BatchScheduler {
  /// The delay between two batches, in which the event loop serves its sockets.
  package static let interval = TimeAmount.microseconds(200)

  private let loop: any EventLoop
  private var batches: [() -> Void] = []

  package init(on loop: any EventLoop) { self.loop = loop }

  /// - Parameter delay: Ignored if the timer is already running.
  package func schedule(
    after delay: TimeAmount = BatchScheduler.interval, _ batch: @escaping () -> Void
  ) {
    batches.append(batch)
    guard batches.count == 1 else { return }
    let half = TimeAmount.nanoseconds(delay.nanoseconds / 2)
    loop.scheduleAfterPoll(in: half) { self.loop.scheduleAfterPoll(in: half, self.run) }
  }

  private func run() {
    let due = batches
    batches = []
    for batch in due { batch() }
  }
}
