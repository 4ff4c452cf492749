/// How a host forwards one port of an address: connections are hashed into buckets, and each bucket
/// belongs to a backend.
package struct PortForwardingRule: Hashable, Sendable {
  /// A backend server.
  package struct Target: Hashable, Sendable, CustomStringConvertible {
    package let address: IPAddress
    package let port: UInt16

    package init(_ address: IPAddress, port: UInt16) { (self.address, self.port) = (address, port) }

    package var description: String { "\(HostPort(host: "\(address)", port: port))" }
  }

  /// The number of hash buckets that are divided among the backends. There are enough buckets to
  /// match the backends' weights within a few percent, and few enough that the bucket table fits in
  /// one netlink message.
  package static let bucketCount = 1024
  package static var maxPerAddress: Int { Limits.rulesPerAddress }

  package let port: UInt16
  package let isUDP: Bool
  package let seed: UInt32
  /// All backends, including those that get no new connections but may still have established ones.
  package let targets: [Target]
  /// Maps each of the `bucketCount` hash buckets to an index in `targets`. If it is empty, new
  /// connections are rejected.
  package var buckets: [UInt8]
  /// Whether only the MAC address is rewritten, so that backends reply directly to the clients.
  package var isDirect = false
  /// Whether the hash leaves out the client's port.
  package var hasClientAffinity = false
  /// The source address of translated packets, if it is not the service address.
  package var source: IPAddress?
  /// The backends that are down. Their UDP flows move to other backends, as if they had been
  /// removed from `targets`.
  package var evicted: [Target] = []
  /// Whether TCP connections to the `evicted` backends are moved too, which resets them.
  package var resetsConnections = false

  package init(port: UInt16, isUDP: Bool, seed: UInt32, targets: [Target], buckets: [UInt8]) {
    (self.port, self.isUDP, self.seed) = (port, isUDP, seed)
    (self.targets, self.buckets) = (targets, buckets)
  }

  package var listener: ListenerPort { ListenerPort(port, isUDP: isUDP) }

  /// The targets that get new connections.
  package var activeTargets: [Target] {
    targets.indices.filter { buckets.contains(UInt8($0)) }.map { targets[$0] }
  }

  package func evicts(_ target: Target) -> Bool {
    (isUDP || resetsConnections) && evicted.contains(target)
  }
}
