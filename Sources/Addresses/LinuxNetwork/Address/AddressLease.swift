import Glibc
package import NetworkTypes

/// A virtual IP on an interface. The kernel removes the address when its lifetime ends, which is a
/// less precise backup for the nftables rules of `AddressFence`.
///
/// The address is always added as a /32 or /128. If it were added as a /24 and became the
/// interface's primary address, its expiry would also remove the node's own address (see the
/// promote_secondaries sysctl). Not thread-safe.
package final class AddressLease {
  package let address: IPAddress
  package let interface: NetworkInterface

  private let socket: NetlinkSocket
  /// The address's solicited-node multicast membership. Nil for IPv4.
  private let group: SolicitedNodeGroup?
  private var isAdded = false

  /// Creates the object without adding the address to the interface. Call `renew` to add it.
  package init(_ address: IPAddress, on interface: NetworkInterface) throws(NetworkError) {
    self.address = address
    self.interface = interface
    socket = try NetlinkSocket(.route)
    group =
      switch address.family {
      case .v4: nil
      case .v6: try SolicitedNodeGroup(of: address, on: interface)
      }
  }

  /// Adds the address or resets its lifetime to `seconds` (at least 2). The kernel may expire the
  /// address up to 0.7 s late. Throws `addressTaken` if another program configured the address.
  package func renew(seconds: UInt32) throws(NetworkError) {
    precondition(seconds >= 2, "a lifetime of \(seconds) s ends before it can be renewed")
    if !isAdded { try rejectForeignAddresses() }
    try socket.request(
      [RTNetlinkMessages.setAddress(address, on: interface, seconds: seconds)], "add the address")
    try waitForLocalRoute()
    isAdded = true
  }

  /// Waits until the kernel has a local route for an IPv6 address, which appears some milliseconds
  /// after RTM_NEWADDR returns. A client packet that arrived earlier would be lost and
  /// retransmitted only after a second. Gives up silently after `Limits.routePollAttempts` polls.
  private func waitForLocalRoute() throws(NetworkError) {
    guard address.family == .v6 else { return }
    for _ in 0..<Limits.routePollAttempts {
      do throws(NetworkError) {
        let route = try socket.get(
          RTNetlinkMessages.route(to: address), "look up the route to the address")
        if RTNetlinkMessages.isLocal(route) { return }
      } catch .refused(_, ENETUNREACH), .refused(_, EHOSTUNREACH) {
        // The kernel has no route to the address yet; keep polling.
      }
      usleep(Limits.routePollMicroseconds)
    }
  }

  /// Removes the address. Succeeds if it is already gone.
  package func remove() throws(NetworkError) {
    isAdded = false
    try Self.remove(address, index: interface.index, by: socket)
  }

  /// Removes this address from any interface on which an earlier Quoin process left it, and returns
  /// whether the address was found. Call this before `AddressFence.removeLeftovers`. Otherwise the
  /// stale address would briefly have no nftables rules blocking its traffic.
  @discardableResult
  package static func removeLeftovers(of address: IPAddress) throws(NetworkError) -> Bool {
    let socket = try NetlinkSocket(.route)
    let leftovers = try ConfiguredAddress.all(of: address, by: socket).filter(\.isOurs)
    for leftover in leftovers {
      try remove(address, index: leftover.interface, by: socket)
    }
    return !leftovers.isEmpty
  }

  /// Throws `addressTaken` if another program configured the address, or if it is on another
  /// interface. Adding the address anyway would make the other program's address expire, or create
  /// a duplicate.
  private func rejectForeignAddresses() throws(NetworkError) {
    let foreign = try ConfiguredAddress.all(of: address, by: socket).filter {
      !$0.isOurs || $0.interface != interface.index
    }
    if let conflict = foreign.first { throw .addressTaken(interface: conflict.interface) }
  }

  private static func remove(
    _ address: IPAddress, index: Int32, by socket: NetlinkSocket
  ) throws(NetworkError) {
    do {
      try socket.request(
        [RTNetlinkMessages.removeAddress(address, index: index)], "remove the address")
    } catch .refused(_, EADDRNOTAVAIL), .refused(_, ENODEV) {
      // The address expired or was removed with its interface.
    }
  }
}
