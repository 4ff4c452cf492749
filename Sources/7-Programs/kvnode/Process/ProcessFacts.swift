import CProcess
import Glibc
import HTTPAPI

/// Which program this is, and since when it runs.
enum ProcessFacts {
  private static let start = time(nil)

  /// To be called as the process begins: what is asked for first is the start.
  static func begin() { _ = start }

  static func write(to page: inout MetricsPage) {
    let version = String(cString: process_version())
    page.begin("quoin_build_info", "1 for the version that runs.", type: "gauge")
    page.sample("quoin_build_info", labels: "version=\"\(version)\"", 1)
    page.gauge("quoin_start_time_seconds", "When the process began, since 1970.", Double(start))
  }
}
