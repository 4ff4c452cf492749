internal import RaftTypes

extension ClusterID {
  /// Unlike `description`, this tells two recoveries of the same epoch apart.
  var fullName: String { "cluster \(String(number, radix: 16)) \(epochText)" }
}
