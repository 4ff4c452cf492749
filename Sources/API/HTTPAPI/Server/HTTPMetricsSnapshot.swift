internal import Synchronization

/// A copy of one server's metrics, or the sum over a node's servers.
package struct HTTPMetricsSnapshot: Sendable {
  private var connections = 0
  private var inFlight = 0
  private var rejectionsWaiting = 0
  private var downloads = 0
  private var bufferedBytes = 0
  private var unsentBytes = 0
  private var connectionsAccepted: UInt64 = 0
  private var slowConnectionsClosed: UInt64 = 0
  private var receivedBytes: UInt64 = 0
  private var sentBytes: UInt64 = 0
  private var connectionsRefused: UInt64 = 0
  private var responses = [UInt64](repeating: 0, count: HTTPServerMetrics.statusCount)
  private var reads = LatencyHistogram()
  private var writes = LatencyHistogram()

  package init() {}

  init(_ metrics: HTTPServerMetrics) {
    connections = metrics.connections
    inFlight = metrics.inFlight
    rejectionsWaiting = metrics.rejectionsWaiting
    downloads = metrics.downloads
    bufferedBytes = metrics.bufferedBytes
    unsentBytes = metrics.unsentBytes
    connectionsAccepted = metrics.connectionsAccepted
    slowConnectionsClosed = metrics.slowConnectionsClosed
    receivedBytes = metrics.receivedBytes
    sentBytes = metrics.sentBytes
    responses = metrics.responses
    reads = metrics.reads
    writes = metrics.writes
    connectionsRefused = metrics.group.connectionsRefused.load(ordering: .relaxed)
  }

  package mutating func merge(_ other: Self) {
    connections += other.connections
    rejectionsWaiting += other.rejectionsWaiting
    downloads += other.downloads
    connectionsAccepted += other.connectionsAccepted
    slowConnectionsClosed += other.slowConnectionsClosed
    receivedBytes += other.receivedBytes
    sentBytes += other.sentBytes
    // Every server reports the whole node's counts.
    inFlight = max(inFlight, other.inFlight)
    bufferedBytes = max(bufferedBytes, other.bufferedBytes)
    unsentBytes = max(unsentBytes, other.unsentBytes)
    connectionsRefused = max(connectionsRefused, other.connectionsRefused)
    responses = zip(responses, other.responses).map(+)
    reads.merge(other.reads)
    writes.merge(other.writes)
  }

  package func write(to page: inout MetricsPage) {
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
