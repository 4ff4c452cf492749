import Determinism
import NIOPosix
import NodeRuntime
internal import ProcessSupport
import Synchronization

/// Records the longest event-loop iteration, including both socket I/O and tasks. It measures
/// thread CPU time rather than wall-clock time, so that load from other processes does not inflate
/// the result.
final class EventLoopMonitor: NIOEventLoopMetricsDelegate {
  private let previous = Atomic<UInt64>(0)
  private let longest = Atomic<UInt64>(0)

  func processedTick(info: NIOEventLoopTickInfo) {
    let now = BootClock.threadTime.nanoseconds
    longest.max(now - previous.exchange(now, ordering: .relaxed), ordering: .relaxed)
  }

  var longestSeconds: Double { Double(longest.load(ordering: .relaxed)) / 1e9 }
}
