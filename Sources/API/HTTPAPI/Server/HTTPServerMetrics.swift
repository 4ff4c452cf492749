internal import NIOCore

/// The server's counters, used both to enforce its limits and for `/metrics`.
final class HTTPServerMetrics {
  var connections = 0
  private var connectionsAccepted: UInt64 = 0
  var connectionsRefused: UInt64 = 0
  /// Rejected connections that stay open until the client has read the rejection.
  var lingeringConnections = 0
  var slowConnectionsClosed: UInt64 = 0
  /// Requests awaiting a reply from the node.
  var inFlight = 0
  /// 429 responses delayed by rate limiting.
  var rejectionsWaiting = 0
  /// Snapshots being downloaded.
  var downloads = 0
  /// The total size of in-flight request bodies and of buffered out-of-order responses.
  var bufferedBytes = 0
  /// Response bytes that slow clients have not read yet.
  var unsentBytes = 0
  var receivedBytes: UInt64 = 0
  var sentBytes: UInt64 = 0
  /// Response counts, indexed by HTTP status.
  var responses = [UInt64](repeating: 0, count: 600)
  private var reads = LatencyHistogram()
  private var writes = LatencyHistogram()

  func connectionOpened() {
    connections += 1
    connectionsAccepted += 1
  }

  /// Records the reply to a request that was submitted at `start`.
  func recordReply(_ renderer: ReplyRenderer, _ start: NIODeadline, _ bodyBytes: Int) {
    inFlight -= 1
    bufferedBytes -= bodyBytes
    let nanoseconds = UInt64(max(0, (NIODeadline.now() - start).nanoseconds))
    switch renderer.latency {
    case .read: reads.record(nanoseconds)
    case .write: writes.record(nanoseconds)
    case .other: break
    }
  }

  func write(to page: inout MetricsPage) {
    page.gauge("quoin_http_connections", "Open client connections.", Double(connections))
    page.counter(
      "quoin_http_connections_accepted_total", "Connections accepted.", connectionsAccepted)
    page.counter(
      "quoin_http_connections_refused_total", "Connections rejected at the connection limit.",
      connectionsRefused)
    page.counter(
      "quoin_http_connections_cut_total", "Connections closed for being too slow.",
      slowConnectionsClosed)
    page.gauge("quoin_http_requests_in_flight", "Requests awaiting a response.", Double(inFlight))
    page.gauge(
      "quoin_http_refusals_waiting", "429 responses delayed by rate limiting.",
      Double(rejectionsWaiting))
    page.gauge("quoin_http_downloads", "Snapshots being downloaded.", Double(downloads))
    page.gauge(
      "quoin_http_body_bytes", "Buffered bytes of request bodies and queued pipelined responses.",
      Double(bufferedBytes))
    page.gauge(
      "quoin_http_unsent_bytes", "Response bytes buffered for slow clients.",
      Double(unsentBytes))
    page.counter("quoin_http_received_bytes_total", "Bytes received.", receivedBytes)
    page.counter("quoin_http_sent_bytes_total", "Bytes sent.", sentBytes)
    page.begin("quoin_http_responses_total", "Responses by status.", type: "counter")
    for (status, count) in responses.enumerated() where count > 0 {
      page.sample("quoin_http_responses_total", labels: "status=\"\(status)\"", Double(count))
    }
    let name = "quoin_http_request_seconds"
    page.begin(name, "Latency from a request's last byte to its response.", type: "histogram")
    reads.write(name, labels: "kind=\"read\"", to: &page)
    writes.write(name, labels: "kind=\"write\"", to: &page)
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

  func write(_ name: String, labels: String, to page: inout MetricsPage) {
    page.histogram(
      name, labels: labels, bounds: counts.indices.map { Double(1 << (14 + $0)) / 1e9 },
      counts: counts + [total - counts.reduce(0, +)], sum: Double(sum) / 1e9)
  }
}
