import Foundation
import Synchronization

/// Hands out the indices of a list to several threads.
final class WorkQueue: Sendable {
  private let state: Mutex<(remaining: Range<Int>, error: (any Error)?)>

  private init(_ count: Int) { state = Mutex((0..<count, nil)) }

  /// Runs `body` on each of `threads` threads, which may block, and waits for them. The first error
  /// empties the queue, and is thrown.
  static func run(
    count: Int, threads: Int, _ body: @escaping @Sendable (WorkQueue) throws -> Void
  ) throws {
    let (queue, group) = (WorkQueue(count), DispatchGroup())
    for _ in 0..<min(threads, count) {
      group.enter()
      Thread.detachNewThread {
        defer { group.leave() }
        do { try body(queue) } catch { queue.state.withLock { $0 = (0..<0, $0.error ?? error) } }
      }
    }
    group.wait()
    if let error = queue.state.withLock({ $0.error }) { throw error }
  }

  func next() -> Int? { state.withLock { $0.remaining.popFirst() } }

  func removeAll() { state.withLock { $0.remaining = 0..<0 } }
}
