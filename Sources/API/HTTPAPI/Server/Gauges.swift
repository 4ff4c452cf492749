internal import NIOCore

/// What the server counts: for its own limits, and for `/metrics`.
final class Gauges {
  var connections = 0
  private var connectionsAccepted: UInt64 = 0
  var connectionsRefused: UInt64 = 0
  /// Refused, and open until their client has read so.
  var connectionsLeaving = 0
  /// Cut off for being slow.
  var connectionsCut: UInt64 = 0
  /// Requests that the node has not answered yet.
  var inFlight = 0
  /// Refusals for lack of room that wait for their turn.
  var refusalsWaiting = 0
  /// Snapshots being downloaded.
  var downloads = 0
  /// Bytes of bodies being received or with the node, and of answers that wait for an earlier one.
  var heldBytes = 0
  /// Bytes of answers that clients who lag have not taken.
  var unsentBytes = 0
  var receivedBytes: UInt64 = 0
  var sentBytes: UInt64 = 0
  /// By status.
  var responses = [UInt64](repeating: 0, count: 600)
  private var reads = LatencyHistogram()
  private var writes = LatencyHistogram()

  func connectionOpened() {
    connections += 1
    connectionsAccepted += 1
  }

  /// The node answered a request that it got at `start`.
  func answered(_ form: ReplyForm, _ start: NIODeadline, _ bodyBytes: Int) {
    inFlight -= 1
    heldBytes -= bodyBytes
    let nanoseconds = UInt64(max(0, (NIODeadline.now() - start).nanoseconds))
    switch form.latency {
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
      "quoin_http_connections_cut_total", "Connections closed for being too slow.", connectionsCut)
    page.gauge("quoin_http_requests_in_flight", "Requests awaiting a response.", Double(inFlight))
    page.gauge(
      "quoin_http_refusals_waiting", "429 responses delayed by rate limiting.",
      Double(refusalsWaiting))
    page.gauge("quoin_http_downloads", "Snapshots being downloaded.", Double(downloads))
    page.gauge(
      "quoin_http_body_bytes", "Buffered bytes of request bodies and queued pipelined responses.",
      Double(heldBytes))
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

/// Counts by powers of two, from 16 µs to 16 s: enough to see a percentile double.
struct LatencyHistogram {
  private static let buckets = 21
  /// Bucket i holds what took less than 2^i · 16,384 ns.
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
