/// How a host forwards one port of an address: connections are hashed into buckets, and each bucket
/// belongs to a backend.
package struct PortForwardingRule: Hashable, Sendable {
  /// A backend server.
  package struct Target: Hashable, Sendable {
    package let address: IPAddress
    package let port: UInt16

    package init(_ address: IPAddress, port: UInt16) { (self.address, self.port) = (address, port) }
  }

  /// The number of hash buckets that are divided among the backends. There are enough buckets to
  /// match the backends' weights within a few percent, and few enough that the bucket table fits in
  /// one netlink message.
  package static let bucketCount = 1024

  package let port: UInt16
  package let isUDP: Bool
  package let seed: UInt32
  /// All backends, including those that get no new connections but may still have established ones.
  package let targets: [Target]
  /// Maps each of the `bucketCount` hash buckets to an index in `targets`. Empty if no backend is
  /// available.
  package let buckets: [UInt8]

  package init(port: UInt16, isUDP: Bool, seed: UInt32, targets: [Target], buckets: [UInt8]) {
    (self.port, self.isUDP, self.seed) = (port, isUDP, seed)
    (self.targets, self.buckets) = (targets, buckets)
  }
}
