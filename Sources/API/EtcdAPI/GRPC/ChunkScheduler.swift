internal import NIOCore

/// Gives the streams of all connections turns to encode or decompress a chunk, and leaves the event
/// loop to its other work in between. One fast client could otherwise keep it for seconds.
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
    var budget = Limits.chunkBytesAtOnce
    while budget > 0, let step = ready.popFirst() { budget -= step() }
    isScheduled = !ready.isEmpty
    guard isScheduled else { return }
    // A task without a delay would run before the loop has looked at its sockets.
    loop.assumeIsolated().scheduleTask(in: .microseconds(50)) { self.run() }
  }
}
