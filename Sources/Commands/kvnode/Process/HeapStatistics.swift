internal import CHeap
import HTTPAPI

/// Statistics of this process's jemalloc heap (docs/decisions/0045-jemalloc.md).
enum HeapStatistics {
  /// Heap usage at one point in time, in bytes.
  struct Usage {
    /// Bytes that the program has allocated and not freed.
    let allocated: Int
    /// Resident bytes: pages in use, free pages kept for reuse, and allocator metadata.
    let resident: Int
  }

  /// Nil if the process does not use jemalloc, or its statistics are disabled.
  static var usage: Usage? {
    guard heap_gather_statistics() == 0, let allocated = number("stats.allocated"),
      let resident = number("stats.resident")
    else { return nil }
    return Usage(allocated: allocated, resident: resident)
  }

  /// Reads a numeric jemalloc(3) control by name. Nil if it does not exist.
  static func number(_ name: String) -> Int? {
    var number = 0
    return heap_number(name, &number) == 0 ? number : nil
  }

  static func purge() { heap_purge() }

  static func write(to page: inout MetricsPage) {
    guard let usage else { return }
    page.gauge(
      "quoin_heap_allocated_bytes", "Allocated heap memory.", Double(usage.allocated))
    page.gauge(
      "quoin_heap_resident_bytes", "Resident heap memory.", Double(usage.resident))
  }
}
