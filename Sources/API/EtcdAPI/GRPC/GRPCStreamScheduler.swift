internal import LoopEnvironment
internal import NIOCore

/// Schedules chunk encoding and decompression round-robin across all streams, yielding to the event
/// loop in between. One fast client could otherwise block the loop for seconds.
final class GRPCStreamScheduler {
  private let loop: any EventLoop
  private var ready = CircularBuffer<() -> Int>()
  private var isScheduled = false

  init(_ loop: any EventLoop) { self.loop = loop }

  /// Queues one unit of encoding or decompression work.
  /// - Parameter step: Does the work and returns the number of bytes processed.
  func add(_ step: @escaping () -> Int) {
    ready.append(step)
    guard !isScheduled else { return }
    isScheduled = true
    loop.assumeIsolated().execute { self.run() }
  }

  private func run() {
    var budget = Limits.chunkBytesPerIteration
    while budget > 0, let step = ready.popFirst() { budget -= step() }
    isScheduled = !ready.isEmpty
    guard isScheduled else { return }
    loop.scheduleAfterPoll(run)
  }
}
