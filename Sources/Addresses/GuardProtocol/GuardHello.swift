package import Determinism
package import NetworkTypes
package import RaftTypes

/// The handshake from kvnode to vipguard: the node's identity and the only addresses that it may
/// claim.
package struct GuardHello: Hashable, Sendable {
  /// One address and the interface that it belongs on.
  package struct InterfaceAddress: Hashable, Sendable {
    /// The address is always added as a /32 or /128, regardless of the interface's subnets.
    package let address: IPAddress
    /// The interface's name, as `ip link` shows it. If nil, vipguard uses whichever interface is in
    /// the address's subnet at the time; that needs protocol version 2.
    package let interface: String?

    package init(address: IPAddress, interface: String?) {
      self.address = address
      self.interface = interface
    }

    /// Whether the name is printable and valid for the kernel (dev_valid_name in net/core/dev.c).
    package static func isInterfaceName(_ name: String) -> Bool {
      (1...Limits.interfaceBytes).contains(name.utf8.count) && name != "." && name != ".."
        && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && $0 != 0x2F && $0 != 0x3A }
    }
  }

  /// The node's cluster. vipguard compares Raft terms only within one cluster, because terms start
  /// over when the node joins another.
  package let cluster: ClusterID
  package let node: NodeID
  /// These addresses are claimed and released together. The guard reports on them in this order.
  package let addresses: [InterfaceAddress]
  /// How long the kernel keeps an address that is not renewed.
  package let lifetimeSeconds: UInt8
  /// The port that clients use at these addresses.
  package let port: UInt16

  package init(
    cluster: ClusterID, node: NodeID, addresses: [InterfaceAddress], lifetimeSeconds: UInt8,
    port: UInt16
  ) {
    precondition(
      !addresses.isEmpty && addresses.count <= Limits.addresses
        && Limits.lifetimeSeconds.contains(lifetimeSeconds),
      "GuardHello: \(addresses.count) addresses, \(lifetimeSeconds) s")
    self.cluster = cluster
    self.node = node
    self.addresses = addresses
    self.lifetimeSeconds = lifetimeSeconds
    self.port = port
  }

  /// A lifetime that does not end during a valid lease. vipguard refreshes an address at the first
  /// renewal after a third of its lifetime, so the remaining two thirds must cover the lease.
  package static func lifetime(outlasting lease: TimeSpan) -> UInt8 {
    lifetime(clamping: ((lease * 3 / 2).nanoseconds + 999_999_999) / 1_000_000_000)
  }

  package static func lifetime(clamping seconds: UInt64) -> UInt8 {
    let limits = Limits.lifetimeSeconds
    return min(max(UInt8(clamping: seconds), limits.lowerBound), limits.upperBound)
  }
}
