import CProcess
import NIOConcurrencyHelpers
import NIOCore

/// Sends readiness, watchdog and shutdown notifications to systemd (sd_notify(3)).
enum SystemdNotifier {
  /// Reports readiness, then sends a watchdog ping whenever all of `loops` have run since the last
  /// one. A single stalled loop therefore triggers the watchdog.
  static func notifyReady(on loops: [any EventLoop]) {
    _ = process_notify("READY=1")
    let period = process_watchdog_period()
    guard period > 0 else { return }
    let running = NIOLockedValueBox<Set<Int>>([])
    for (index, loop) in loops.enumerated() {
      loop.scheduleRepeatedTask(initialDelay: .zero, delay: .microseconds(Int64(clamping: period)))
      { _ in
        running.withLockedValue { running in
          running.insert(index)
          guard running.count == loops.count else { return }
          running = []
          _ = process_notify("WATCHDOG=1")
        }
      }
    }
  }

  static func notifyStopping() { _ = process_notify("STOPPING=1") }
}
