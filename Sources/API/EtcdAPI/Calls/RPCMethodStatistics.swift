internal import NIOCore

/// Call counts and latencies of one method, for etcd's `grpc_server_*` metrics.
package struct RPCMethodStatistics: Sendable {
  /// Upper bounds of the latency buckets in seconds; Prometheus's default, as in etcd.
  package static let bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

  package let service: String
  package let method: String
  package let type: String
  package private(set) var started: UInt64 = 0
  /// The number of unary calls in each latency bucket. The last bucket is `+Inf`.
  package private(set) var latencies = [UInt64](repeating: 0, count: bounds.count + 1)
  package private(set) var seconds = 0.0
  private var ended = [UInt64](
    repeating: 0, count: Int(GRPCStatus.Code.unauthenticated.rawValue) + 1)

  init(_ method: RPCMethod) {
    let parts = method.path.split(separator: "/").map(String.init)
    (service, self.method, type) = (parts[0], parts[1], method.kind.rawValue)
  }

  /// The number of finished calls per gRPC status code. Codes with a count of zero are omitted,
  /// except `OK`.
  package var handled: [(code: String, count: UInt64)] {
    ended.indices.compactMap { number in
      guard number == 0 || ended[number] > 0 else { return nil }
      return GRPCStatus.Code(rawValue: UInt8(number)).map { ($0.name, ended[number]) }
    }
  }

  mutating func merge(_ other: RPCMethodStatistics) {
    started += other.started
    seconds += other.seconds
    for index in latencies.indices { latencies[index] += other.latencies[index] }
    for index in ended.indices { ended[index] += other.ended[index] }
  }

  mutating func start() { started += 1 }

  mutating func finish(_ code: GRPCStatus.Code, after time: TimeAmount?) {
    ended[Int(code.rawValue)] += 1
    guard let time else { return }
    let duration = Double(time.nanoseconds) / 1e9
    seconds += duration
    latencies[Self.bounds.firstIndex { duration <= $0 } ?? Self.bounds.count] += 1
  }
}
