internal import ClientConnections
internal import NIOCore
internal import Synchronization

/// One server's counters for `/metrics`.
final class HTTPServerMetrics {
  static let statusCount = 600

  let group: HTTPServerGroup
  var connections = 0
  private(set) var connectionsAccepted: UInt64 = 0
  var slowConnectionsClosed: UInt64 = 0
  /// 429 responses delayed by rate limiting.
  var rejectionsWaiting = 0
  /// Snapshots being downloaded.
  var downloads = 0 {
    didSet { group.downloads.add(downloads - oldValue, ordering: .relaxed) }
  }
  /// The totals of the whole node.
  var inFlight: Int { group.inFlight.used }
  var bufferedBytes: Int { group.bufferedBytes.used }
  var unsentBytes: Int { group.unsentBytes.used }
  var receivedBytes: UInt64 = 0
  var sentBytes: UInt64 = 0
  /// Response counts, indexed by HTTP status.
  var responses = [UInt64](repeating: 0, count: statusCount)
  private(set) var reads = LatencyHistogram()
  private(set) var writes = LatencyHistogram()

  init(_ group: HTTPServerGroup) { self.group = group }

  /// Counts a download unless the node is at its limit.
  func admitDownload() -> Bool {
    downloads += 1
    if group.downloads.load(ordering: .relaxed) <= group.limits.downloads { return true }
    downloads -= 1
    return false
  }

  func connectionOpened() {
    connections += 1
    connectionsAccepted += 1
  }

  func recordReply(_ renderer: ReplyRenderer, after duration: TimeAmount) {
    let nanoseconds = UInt64(max(0, duration.nanoseconds))
    switch renderer.latency {
    case .read: reads.record(nanoseconds)
    case .write: writes.record(nanoseconds)
    case .other: break
    }
  }
}

/// A latency histogram with power-of-two buckets from 16 µs to 16 s. That resolution is enough to
/// show when a latency percentile doubles.
struct LatencyHistogram {
  private static let buckets = 21
  /// The upper bound of bucket i is 2^i · 16,384 ns.
  private var counts = [UInt64](repeating: 0, count: buckets)
  private var total: UInt64 = 0
  private var sum: UInt64 = 0

  mutating func record(_ nanoseconds: UInt64) {
    total += 1
    sum &+= nanoseconds
    let bucket = UInt64.bitWidth - (nanoseconds >> 14).leadingZeroBitCount
    if bucket < Self.buckets { counts[bucket] += 1 }
  }

  mutating func merge(_ other: Self) {
    counts = zip(counts, other.counts).map(+)
    total += other.total
    sum &+= other.sum
  }

  func write(_ name: String, labels: String, to page: inout MetricsPage) {
    page.histogram(
      name, labels: labels, bounds: counts.indices.map { Double(1 << (14 + $0)) / 1e9 },
      counts: counts + [total - counts.reduce(0, +)], sum: Double(sum) / 1e9)
  }
}
