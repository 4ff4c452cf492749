internal import AdminSupport
internal import KeyValueClient
internal import RaftTypes

extension MergedClusterStatus {
  /// Throws unless all endpoints belong to the same cluster and the same recovery epoch (the
  /// cluster's generation after a disaster recovery).
  static func checkIsOneCluster(
    _ found: [(endpoint: Endpoint, cluster: ClusterID)]
  ) throws(CommandFailure) {
    var clusters: [ClusterID] = []
    for (_, cluster) in found where !clusters.contains(cluster) { clusters.append(cluster) }
    guard clusters.count > 1 else { return }
    let list = clusters.map { cluster in
      let endpoints = found.filter { $0.cluster == cluster }.map(\.endpoint.description)
      return "\(cluster.fullName) at \(endpoints.joined(separator: ", "))"
    }.joined(separator: "; ")
    guard clusters.allSatisfy({ $0.number == clusters[0].number }) else {
      throw CommandFailure(
        "the endpoints belong to \(clusters.count == 2 ? "two" : "\(clusters.count)") clusters: "
          + "\(list); specify the endpoints of only one cluster", status: .usage)
    }
    let isOneEpoch = clusters.allSatisfy { $0.epoch == clusters[0].epoch }
    throw CommandFailure(
      "the cluster is split: the endpoints belong to "
        + "\(isOneEpoch ? "separate recoveries" : "different recovery epochs"), which do not share "
        + "data: \(list); examine each with --endpoints, and decide which to keep "
        + "(docs/guides/RECOVERY.md)")
  }
}
