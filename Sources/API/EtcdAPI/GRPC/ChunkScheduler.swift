internal import NIOCore

/// Schedules chunk encoding and decompression round-robin across all streams, yielding to the event
/// loop in between. One fast client could otherwise block the loop for seconds.
final class ChunkScheduler {
  private let loop: any EventLoop
  private var ready = CircularBuffer<() -> Int>()
  private var isScheduled = false

  init(_ loop: any EventLoop) { self.loop = loop }

  /// - Parameter step: returns the bytes that it has processed.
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
    // A task without a delay would run before the event loop polls its sockets.
    loop.assumeIsolated().scheduleTask(in: .microseconds(50)) { self.run() }
  }
}
