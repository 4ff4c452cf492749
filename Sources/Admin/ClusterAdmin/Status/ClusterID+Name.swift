package import RaftTypes

extension ClusterID {
  /// The cluster ID and recovery epoch (the cluster's generation after a disaster recovery),
  /// formatted for display. Unlike `description`, this distinguishes independent recoveries that
  /// have the same epoch number.
  package var fullName: String { "cluster \(String(number, radix: 16)) \(epochText)" }
}
