/// The counters of one `EtcdServer`, or their sum over a node's servers.
package struct EtcdMetricsSnapshot: Sendable {
  /// Per-method statistics, in the order of `RPCMethods.all`.
  package internal(set) var statistics = RPCMethods.all.map(RPCMethodStatistics.init)
  /// The total size of the gRPC messages received since startup.
  package internal(set) var receivedBytes: UInt64 = 0
  package internal(set) var sentBytes: UInt64 = 0

  package init() {}

  package mutating func merge(_ other: EtcdMetricsSnapshot) {
    for index in statistics.indices { statistics[index].merge(other.statistics[index]) }
    receivedBytes += other.receivedBytes
    sentBytes += other.sentBytes
  }
}
