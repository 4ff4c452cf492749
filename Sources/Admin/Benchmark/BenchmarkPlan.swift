package import AdminSupport
package import BinaryCodec
package import KeyValueClient

/// The parameters of a benchmark.
package struct BenchmarkPlan: Sendable {
  /// Which requests are sent.
  package enum Workload: Sendable {
    case put
    case get
    /// The given percentage of puts, with gets for the rest.
    case mixed(putPercent: Int)
    /// Puts each key once, in order.
    case fill
  }

  /// Limits the benchmark by request count or by time.
  package enum StopCondition: Sendable {
    case requests(Int)
    case time(Duration)
  }

  package var work = Workload.put
  package var length = StopCondition.requests(0)
  /// The fixed rate at which requests are scheduled, per second (open-loop mode). If nil, each
  /// connection sends its next request when the previous one has been answered.
  package var rate: Double?
  /// Whether a request is dropped, instead of sent late, if all connections are busy at its
  /// scheduled time. Applies only if `rate` is set.
  package var dropsLateRequests = false
  package var connections = 1
  /// The number of additional connections that stay open without sending requests.
  package var idleConnections = 0
  package var keys = 1
  package var prefix: Bytes = []
  package var valueSize = 0
  package let endpoints: [Endpoint]
  package var timeout: Duration
  /// Shared by all connections, so that the certificates are loaded only once.
  package let encryption: TLSConnector
  /// The `Authorization` header of every request.
  package var authorization: String?
  package let monitor: any ProgressMonitor

  package init(
    endpoints: [Endpoint], timeout: Duration, encryption: TLSConnector, monitor: any ProgressMonitor
  ) {
    (self.endpoints, self.timeout) = (endpoints, timeout)
    (self.encryption, self.monitor) = (encryption, monitor)
  }

  /// Returns the part of the plan for event loop `number` out of `count`.
  func share(_ number: Int, of count: Int) -> BenchmarkPlan {
    func part(_ total: Int) -> Int { total / count + (number < total % count ? 1 : 0) }
    var share = self
    share.connections = part(connections)
    share.rate = rate.map { $0 / Double(count) }
    if case .requests(let total) = length { share.length = .requests(part(total)) }
    return share
  }
}
