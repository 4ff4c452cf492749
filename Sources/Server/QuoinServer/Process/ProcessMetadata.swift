import CProcess
import Determinism
import Glibc
import HTTPAPI
import NodeRuntime
internal import ProcessSupport

/// The version, host name, uptime and standard metrics of this process.
package enum ProcessMetadata {
  private static let start = time(nil)

  /// Records the start time; only the first call counts.
  package static func recordStartTime() { _ = start }

  static let version = QUOIN_VERSION
  static var uptimeSeconds: UInt64 { UInt64(clamping: time(nil) - start) }

  static var hostName: String {
    var buffer = [CChar](repeating: 0, count: 256)
    _ = gethostname(&buffer, buffer.count - 1)
    return String(decoding: buffer.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
  }

  static func write(to page: inout MetricsPage, version: String) {
    page.begin("quoin_build_info", "Always 1, labelled with the version.", type: "gauge")
    page.sample("quoin_build_info", labels: "version=\"\(version)\"", 1)
    page.gauge("quoin_start_time_seconds", "Unix time when the process started.", Double(start))
    // Use the same process metric names as Prometheus's client libraries.
    page.gauge("process_start_time_seconds", "Unix time when the process started.", Double(start))
    page.begin("process_cpu_seconds_total", "CPU time, user and system.", type: "counter")
    page.sample("process_cpu_seconds_total", Double(BootClock.processTime.nanoseconds) / 1e9)
    if let (virtual, resident, _) = MemoryUsage.sizes {
      page.gauge("process_resident_memory_bytes", "Resident memory.", Double(resident))
      page.gauge("process_virtual_memory_bytes", "Virtual memory.", Double(virtual))
    }
    if let count = FileDescriptorLimit.openCount {
      page.gauge("process_open_fds", "Open file descriptors.", Double(count))
    }
    if let limit = FileDescriptorLimit.limit {
      page.gauge("process_max_fds", "Limit of open file descriptors.", Double(limit))
    }
  }
}
