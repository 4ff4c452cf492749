import ClientProtocol
import ClientServices
import EtcdAPI
import HTTPAPI
import KeyValueStore
import NIOCore

/// Reads a `NodeStateSource` for all I/O threads. Each kind of query has its own CPU budget, so a
/// flood of one kind delays neither consensus nor the other kinds. Confined to the replica thread.
final class NodeQueries {
  private weak var source: (any NodeStateSource)?
  private let loop: any EventLoop

  private(set) lazy var health = query { (condition: $0.condition, memoryLimit: $0.memoryLimit) }
  private(set) lazy var addresses = query { $0.servedAddresses }
  private(set) lazy var vipReport = query { $0.vipReport }
  private(set) lazy var vipHistory = query { $0.vipClaimHistory }
  private(set) lazy var localAddresses = query { $0.localAddresses }
  private(set) lazy var epochs = query { $0.epochReport }
  private(set) lazy var summary = query { $0.summary }
  private(set) lazy var snapshot = query { $0.snapshot }
  /// Has no CPU budget, because creating a store view takes constant time and client reads need it.
  private(set) lazy var view = query(budget: nil) { $0.view }
  private(set) lazy var announcement: QueryCoalescer<VIPReport> = query {
    $0.announceAddress()
    return $0.vipReport
  }
  private(set) lazy var hostChecks = asynchronousQuery(budget: nil) { $0.checkHost($1) }
  private(set) lazy var metrics = asynchronousQuery(
    budget: QueryCPUBudget(), NodeMetricsSample.collect)

  init(_ source: any NodeStateSource, on loop: any EventLoop) {
    self.source = source
    self.loop = loop
  }

  private func query<Value>(
    budget: QueryCPUBudget? = QueryCPUBudget(), _ read: @escaping (any NodeStateSource) -> Value
  ) -> QueryCoalescer<Value> {
    asynchronousQuery(budget: budget) { source, finish in finish(read(source)) }
  }

  private func asynchronousQuery<Value>(
    budget: QueryCPUBudget?,
    _ read: @escaping (any NodeStateSource, @escaping (Value) -> Void) -> Void
  ) -> QueryCoalescer<Value> {
    QueryCoalescer(on: loop, budget: budget) { [weak source] completion in
      guard let source, source.isAvailable else { return completion(.failure(.interrupted)) }
      read(source) { completion(.success($0)) }
    }
  }
}
