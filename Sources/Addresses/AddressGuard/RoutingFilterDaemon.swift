import CProcess
import Glibc
package import LinuxNetwork

/// `vipguard --no-routing`. It is a service of its own, because forwarding stays enabled while the
/// node is stopped. The filter remains in the kernel when the process ends.
package enum RoutingFilterDaemon {
  package static func run(_ filter: RoutingFilter) throws {
    process_ignore_reload_signals()
    let monitor = try RoutingFilterMonitor(installing: filter)
    let events = try EpollSet()
    try events.add(monitor.descriptor)
    _ = process_notify("READY=1")
    while true {
      _ = try events.next(within: -1)
      guard try monitor.repair() else { continue }
      logLine("restored the routing filter, which another program had changed")
      usleep(Limits.routingRepairPauseMicroseconds)
    }
  }
}
