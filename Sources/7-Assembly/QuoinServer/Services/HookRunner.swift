import ChildProcesses
import Determinism
import Logging
import NIOCore

/// Runs an operator's program after an address came or went: one at a time, in order, each for a
/// bounded time. On the node's event loop.
final class HookRunner {
  private struct Run {
    let program: String
    let words: [String]
  }

  private let loop: any EventLoop
  private let log: Logger
  private var waiting: [Run] = []
  private var current: (run: Run, hook: Hook, glances: Int)?

  private static let glance = TimeAmount.milliseconds(10)
  /// Ten seconds; the next hook waits for it.
  private static let patience = 1000

  init(on loop: any EventLoop, log: Logger) {
    self.loop = loop
    self.log = log
  }

  func run(_ program: String, _ words: [String]) {
    waiting.append(Run(program: program, words: words))
    if current == nil { startNext() }
  }

  private func startNext() {
    while current == nil, !waiting.isEmpty {
      let run = waiting.removeFirst()
      do throws(SpawnError) {
        current = (run, try Hook(run.program, run.words), 0)
        look()
      } catch {
        log.error("hook: \(error)")
      }
    }
  }

  private func look() {
    guard let (run, hook, glances) = current else { return }
    let words = run.words.joined(separator: " ")
    if let isDone = hook.outcome() {
      if isDone {
        log.info("hook: \(run.program) \(words) is done")
      } else {
        log.error("hook: \(run.program) \(words) failed")
      }
    } else if glances >= Self.patience {
      hook.kill()
      log.error("hook: \(run.program) \(words) took longer than 10 s, and was killed")
    } else {
      current?.glances += 1
      // It outlives the address that it belongs to.
      _ = loop.assumeIsolated().scheduleTask(in: Self.glance) { self.look() }
      return
    }
    current = nil
    startNext()
  }
}
