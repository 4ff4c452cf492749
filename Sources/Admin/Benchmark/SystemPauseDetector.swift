internal import CProcess
internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Detects system pauses like Gil Tene's jHiccup: a thread on each CPU sleeps for 1 ms at a time
/// and records late wakeups. As root the threads use real-time priority, so only the hypervisor or
/// kernel can delay them; otherwise other threads can too.
final class SystemPauseDetector: Sendable {
  /// An interval in which a detector thread got no CPU time, or in which the benchmark received no
  /// responses. Its bounds are in nanoseconds of system uptime.
  struct Pause: Sendable {
    let from: UInt64
    let until: UInt64

    var length: UInt64 { until - from }

    func overlap(_ other: Pause) -> UInt64 {
      let (from, until) = (max(from, other.from), min(until, other.until))
      return until > from ? until - from : 0
    }
  }

  private struct State: Sendable {
    var pauses: [Pause] = []
    var isStopped = false
  }

  private let state = Mutex(State())
  private let threads: NIOThreadPool

  /// The minimum length of a recorded pause, in nanoseconds. Shorter pauses cannot be distinguished
  /// from timer slack.
  static let minPause: UInt64 = 2_000_000

  init() {
    let processors = sysconf(Int32(_SC_NPROCESSORS_CONF))
    threads = NIOThreadPool(numberOfThreads: processors)
    threads.start()
    for processor in 0..<processors { threads.submit { _ in self.watch(Int32(processor)) } }
  }

  private func watch(_ processor: Int32) {
    // Skip CPUs that are offline or unavailable to this process.
    guard process_stay_on(processor) == 0 else { return }
    _ = process_take_precedence()
    var before = NIODeadline.now()
    while true {
      usleep(1000)
      let now = NIODeadline.now()
      let pause = Pause(from: before.uptimeNanoseconds, until: now.uptimeNanoseconds)
      before = now
      let isStopped = state.withLock { state in
        if pause.length >= Self.minPause, state.pauses.count < Limits.machinePauses {
          state.pauses.append(pause)
        }
        return state.isStopped
      }
      if isStopped { return }
    }
  }

  /// Stops the threads.
  /// - Returns: The sorted intervals in which at least one CPU was paused.
  func stop() -> [Pause] {
    let pauses = state.withLock { state in
      state.isStopped = true
      return state.pauses
    }
    threads.shutdownGracefully { _ in }
    return Self.merged(pauses)
  }

  /// Returns the union of the intervals, sorted and without overlaps.
  static func merged(_ pauses: [Pause]) -> [Pause] {
    var merged: [Pause] = []
    for pause in pauses.sorted(by: { $0.from < $1.from }) {
      guard let last = merged.last, pause.from <= last.until else {
        merged.append(pause)
        continue
      }
      merged[merged.count - 1] = Pause(from: last.from, until: max(last.until, pause.until))
    }
    return merged
  }
}
