import Determinism
import HTTPAPI
import NIOPosix
import NodeRuntime
import Synchronization

/// Measures whole iterations of the event loop, sockets and tasks together, in CPU time: unlike the
/// wall clock, that does not count other processes against the node.
final class EventLoopMonitor: NIOEventLoopMetricsDelegate {
  private let previous = Atomic<UInt64>(0)
  private let longest = Atomic<UInt64>(0)

  func processedTick(info: NIOEventLoopTickInfo) {
    let now = BootClock.threadTime.nanoseconds
    longest.max(now - previous.exchange(now, ordering: .relaxed), ordering: .relaxed)
  }

  func write(to page: inout MetricsPage) {
    page.gauge(
      "quoin_loop_cpu_max_seconds", "CPU time of the longest event-loop iteration since the start.",
      Double(longest.load(ordering: .relaxed)) / 1e9)
  }
}
