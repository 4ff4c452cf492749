import ClientProtocol
import ClientServices
internal import ClusterHealth
import EtcdAPI
import HTTPAPI
import PosixStorage
import RaftTypes

/// The metrics of all of a node's threads. Summing, formatting and system calls are left to
/// `render`, which runs on an I/O thread.
struct NodeMetricsSample: Sendable {
  struct ReplicaSample: Sendable {
    let page: MetricsPage
    let addresses: [ServiceAddressOverview.AddressStatus]?
    let isLeader: Bool
    let openContexts: Int
    let version: String
    let directory: String?
    let memoryLimit: UInt64
    let processMetrics: (@Sendable (inout MetricsPage) -> Void)?
  }

  private struct WorkerSample: Sendable {
    let http: HTTPMetricsSnapshot
    let etcd: EtcdMetricsSnapshot?
    let openContexts: Int
  }

  private let replica: ReplicaSample?
  private let workers: [WorkerSample]
  private let status: ClusterStatus?

  /// Runs and completes on the replica thread.
  static func collect(from source: any NodeStateSource, _ completion: @escaping (Self) -> Void) {
    let replica = source.metrics
    let finish = { (workers: [WorkerSample]) in
      source.fetchClusterStatus { completion(Self(replica: replica, workers: workers, status: $0)) }
    }
    guard let pool = source.workers else { return finish([]) }
    pool.collect {
      WorkerSample(
        http: $0.http.metricsSnapshot, etcd: $0.etcd?.metricsSnapshot,
        openContexts: $0.services.openContexts)
    } _: {
      finish($0)
    }
  }

  // Keep the names and help texts in sync with docs/reference/METRICS.md.
  func render() -> NodeMetrics {
    let http = workers.reduce(into: HTTPMetricsSnapshot()) { $0.merge($1.http) }
    guard let replica else { return NodeMetrics(MetricsPage(), http: http) }
    var page = replica.page
    ProcessMetadata.write(to: &page, version: replica.version)
    replica.processMetrics?(&page)
    if let status { write(ClusterAssessment(status), isLeader: replica.isLeader, to: &page) }
    if let free = try? replica.directory.map({ try PosixFileSystem(root: $0).freeSpace() }) {
      page.gauge("quoin_disk_free_bytes", "Free space on the data volume.", Double(free))
    }
    page.gauge(
      "quoin_requests_open",
      "Tasks of streams, lock waiters and multi-step requests. One request can have several.",
      Double(workers.reduce(replica.openContexts) { $0 + $1.openContexts }))
    writeEtcdMetrics(memoryLimit: replica.memoryLimit, to: &page)
    return NodeMetrics(page, http: http, addresses: replica.addresses)
  }

  private func write(_ health: ClusterAssessment, isLeader: Bool, to page: inout MetricsPage) {
    page.begin(
      "quoin_health_outage", "1 during an outage, as this node sees the cluster.", type: "gauge")
    page.sample(
      "quoin_health_outage", labels: #"verdict="\#(health.verdict.rawValue)""#,
      health.verdict.isOutage ? 1 : 0)
    let name = "quoin_health_problems"
    page.begin(name, "The cluster's problems, as this node sees them, by code.", type: "gauge")
    for code in HealthCode.allCases {
      let count = health.problems.count { $0.code == code }
      if count > 0 { page.sample(name, labels: #"code="\#(code.rawValue)""#, Double(count)) }
    }
    guard isLeader else { return }
    page.gauge(
      "quoin_cluster_can_lose", "Voters that can fail without losing quorum. Leader only.",
      Double(health.toleratedFailures))
  }

  private func writeEtcdMetrics(memoryLimit: UInt64, to page: inout MetricsPage) {
    let etcd = workers.compactMap(\.etcd).reduce(into: EtcdMetricsSnapshot()) { $0.merge($1) }
    // Memory is Quoin's equivalent of etcd's backend quota: the leader rejects writes when it runs
    // out.
    let used = Double(MemoryUsage.used ?? 0)
    page.gauge("etcd_server_quota_backend_bytes", "The memory limit.", Double(memoryLimit))
    page.gauge("etcd_mvcc_db_total_size_in_bytes", "Memory that counts against the limit.", used)
    page.gauge(
      "etcd_mvcc_db_total_size_in_use_in_bytes", "The same: there is nothing to defragment.", used)
    page.counter(
      "etcd_network_client_grpc_received_bytes_total", "Bytes of gRPC messages received.",
      etcd.receivedBytes)
    page.counter(
      "etcd_network_client_grpc_sent_bytes_total", "Bytes of gRPC messages sent.", etcd.sentBytes)
    write(etcd.statistics, to: &page)
  }

  private func write(_ methods: [RPCMethodStatistics], to page: inout MetricsPage) {
    func labels(_ method: RPCMethodStatistics) -> String {
      "grpc_method=\"\(method.method)\",grpc_service=\"\(method.service)\","
        + "grpc_type=\"\(method.type)\""
    }
    page.begin("grpc_server_started_total", "Calls of etcd's API, by method.", type: "counter")
    for method in methods {
      page.sample("grpc_server_started_total", labels: labels(method), Double(method.started))
    }
    page.begin(
      "grpc_server_handled_total", "Finished calls, by method and status.", type: "counter")
    for method in methods {
      for (code, count) in method.handled {
        page.sample(
          "grpc_server_handled_total", labels: "grpc_code=\"\(code)\",\(labels(method))",
          Double(count))
      }
    }
    let name = "grpc_server_handling_seconds"
    page.begin(name, "Latency of unary calls, by method.", type: "histogram")
    for method in methods where method.latencies.contains(where: { $0 > 0 }) {
      page.histogram(
        name, labels: labels(method), bounds: RPCMethodStatistics.bounds, counts: method.latencies,
        sum: method.seconds)
    }
  }
}
