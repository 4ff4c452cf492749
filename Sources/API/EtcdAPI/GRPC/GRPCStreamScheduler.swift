internal import LoopEnvironment
internal import NIOCore

/// Schedules chunk encoding, bulk output and decompression round-robin, yielding to the event loop
/// in between. One fast client could otherwise block the loop for seconds.
final class GRPCStreamScheduler {
  private let loop: any EventLoop
  private var ready = CircularBuffer<() -> Int>()
  private var budget = Limits.chunkBytesPerIteration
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

  /// The budget outlasts a run, because a step can cause the next one through a task of its own.
  private func run() {
    while budget > 0, let step = ready.popFirst() { budget -= step() }
    isScheduled = budget <= 0
    guard isScheduled else { return }
    budget = Limits.chunkBytesPerIteration
    loop.scheduleAfterPoll(run)
  }
}
