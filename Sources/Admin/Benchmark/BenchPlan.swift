package import AdminSupport
package import BinaryCodec
package import KeyValueClient

/// What a benchmark does.
package struct BenchPlan: Sendable {
  /// Which requests are sent.
  package enum Work: Sendable {
    case put
    case get
    /// So many puts in a hundred requests, gets else.
    case mixed(putPercent: Int)
    /// Each key once, in order.
    case fill
  }

  /// When it ends.
  package enum Length: Sendable {
    case requests(Int)
    case time(Duration)
  }

  package var work = Work.put
  package var length = Length.requests(0)
  /// Requests a second, whether or not earlier ones were answered; nil: each connection sends its
  /// next request when it has its reply.
  package var rate: Double?
  /// With `rate`: what finds every connection busy is not sent at all, instead of late.
  package var drops = false
  package var connections = 1
  /// Connections beside those that only stay open.
  package var idleConnections = 0
  package var keys = 1
  package var prefix: Bytes = []
  package var valueSize = 0
  package let endpoints: [Endpoint]
  package var timeout: Duration
  /// One for all connections: it reads the certificates once.
  package let encryption: Encryption
  /// The `Authorization` header of every request.
  package var authorization: String?
  package let monitor: any ProgressMonitor

  package init(
    endpoints: [Endpoint], timeout: Duration, encryption: Encryption, monitor: any ProgressMonitor
  ) {
    (self.endpoints, self.timeout) = (endpoints, timeout)
    (self.encryption, self.monitor) = (encryption, monitor)
  }

  /// The share of one of `count` loops that do it together.
  func share(_ number: Int, of count: Int) -> BenchPlan {
    func part(_ whole: Int) -> Int { whole / count + (number < whole % count ? 1 : 0) }
    var share = self
    share.connections = part(connections)
    share.rate = rate.map { $0 / Double(count) }
    if case .requests(let whole) = length { share.length = .requests(part(whole)) }
    return share
  }
}
