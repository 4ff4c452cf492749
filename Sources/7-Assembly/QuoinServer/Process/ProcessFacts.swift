import CProcess
import Glibc
import HTTPAPI

/// Which program this is, and since when it runs.
package enum ProcessFacts {
  private static let start = time(nil)

  /// Records the start time; only the first call counts.
  package static func begin() { _ = start }

  static func write(to page: inout MetricsPage) {
    let version = String(cString: process_version())
    page.begin("quoin_build_info", "Always 1, labelled with the version.", type: "gauge")
    page.sample("quoin_build_info", labels: "version=\"\(version)\"", 1)
    page.gauge("quoin_start_time_seconds", "Unix time when the process started.", Double(start))
  }
}
