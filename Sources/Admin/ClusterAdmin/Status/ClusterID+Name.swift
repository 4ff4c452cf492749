internal import RaftTypes

extension ClusterID {
  /// The cluster ID and recovery epoch for display. Unlike `description`, it distinguishes
  /// independent recoveries with the same epoch number.
  var fullName: String { "cluster \(String(number, radix: 16)) \(epochText)" }
}
