import CProcess
import NIOCore

/// Sends readiness, watchdog and shutdown notifications to systemd (sd_notify(3)).
enum SystemdNotifier {
  /// Reports readiness, then sends watchdog pings at the configured interval. They are sent from
  /// the node's event loop, so a stalled loop triggers the watchdog.
  static func notifyReady(on loop: any EventLoop) {
    _ = process_notify("READY=1")
    let period = process_watchdog_period()
    guard period > 0 else { return }
    loop.scheduleRepeatedTask(
      initialDelay: .zero, delay: .microseconds(Int64(clamping: period))
    ) { _ in _ = process_notify("WATCHDOG=1") }
  }

  static func notifyStopping() { _ = process_notify("STOPPING=1") }
}
