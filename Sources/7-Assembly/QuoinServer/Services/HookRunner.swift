import ChildProcesses
import Determinism
import Logging
import NIOCore
import NodeRuntime

/// Runs an operator's program after an address came or went: one at a time, in order, and each for
/// at most ten seconds. It outlives the address that it belongs to.
final class HookRunner {
  private let loop: any EventLoop
  private let log: Logger
  /// The first is running.
  private var queue: [[String]] = []

  init(on loop: any EventLoop, log: Logger) { (self.loop, self.log) = (loop, log) }

  func run(_ words: [String]) {
    queue.append(words)
    if queue.count == 1 { startNext() }
  }

  private func startNext() {
    guard let words = queue.first else { return }
    let command = words.joined(separator: " ")
    do throws(SpawnError) {
      try Hook(words, until: BootClock.now() + .seconds(10), on: loop) { [self] outcome in
        switch outcome {
        case .succeeded: log.info("hook: \(command) is done")
        case .failed: log.error("hook: \(command) failed")
        case .timedOut: log.error("hook: \(command) took longer than 10 s, and was killed")
        }
        queue.removeFirst()
        startNext()
      }
    } catch {
      log.error("hook: \(error)")
      queue.removeFirst()
      startNext()
    }
  }
}
