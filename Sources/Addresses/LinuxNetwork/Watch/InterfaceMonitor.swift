import Glibc
package import NetworkTypes

/// A change to the monitored interface or address.
package enum NetworkEvent: Hashable, Sendable {
  /// The link went down (false) or came up. The kernel may delay this event by up to a second
  /// (linkwatch).
  case carrier(Bool)
  /// The interface was removed, along with its addresses.
  case interfaceGone
  /// The address expired or was removed, possibly by this process.
  case addressRemoved
  /// Another program added the address to an interface of this host.
  case addressTaken(interface: Int32)
  /// The kernel dropped events. The caller must re-read all state.
  case overrun
}

/// Monitors one interface and one address for changes (rtnetlink(7)). Not thread-safe.
package final class InterfaceMonitor {
  package let address: IPAddress
  package let interface: NetworkInterface
  private let socket: NetlinkSocket
  private let queries: NetlinkSocket
  private var hasCarrier: Bool
  private var hasOverrun = false

  /// Starts monitoring. Needs no capability.
  package init(for address: IPAddress, on interface: NetworkInterface) throws(NetworkError) {
    self.address = address
    self.interface = interface
    let links: UInt32 = 0x1  // RTMGRP_LINK
    let addresses: UInt32 =
      switch address.family {
      case .v4: 0x10  // RTMGRP_IPV4_IFADDR
      case .v6: 0x100  // RTMGRP_IPV6_IFADDR
      }
    socket = try NetlinkSocket(.route, groups: links | addresses)
    queries = try NetlinkSocket(.route)
    // Read the state after subscribing, so that no change is missed.
    guard let link = try Self.link(interface.index, by: queries) else {
      throw .noSuchInterface(interface.name)
    }
    hasCarrier = link.isUp && link.hasCarrier
  }

  private static func link(
    _ index: Int32, by socket: NetlinkSocket
  ) throws(NetworkError) -> LinkState? {
    try LinkState.all(by: socket).first { $0.index == index }
  }

  /// The netlink socket's file descriptor. Poll it for POLLIN before calling `events()`, which
  /// never blocks.
  package var descriptor: Int32 { socket.descriptor }

  /// Returns the events since the last call, oldest first. Notifications caused by Quoin refreshing
  /// the address's lifetime are omitted.
  package func events() throws(NetworkError) -> [NetworkEvent] {
    var events: [NetworkEvent] = []
    for _ in 0..<Limits.maxEventsPerRead {
      do throws(NetworkError) {
        guard let replies = try socket.receive("watch the interface") else {
          if hasOverrun { events.append(try resynchronize()) }
          break
        }
        // After an overrun the queued events are unreliable.
        if !hasOverrun { events += replies.compactMap(event) }
      } catch .refused(_, ENOBUFS), .invalidResponse {
        hasOverrun = true
      }
    }
    return events
  }

  /// Re-reads the link state after a receive buffer overrun. Call it only once the socket is
  /// drained, because until then the kernel keeps dropping events silently (netlink_overrun()).
  private func resynchronize() throws(NetworkError) -> NetworkEvent {
    hasOverrun = false
    let link = try Self.link(interface.index, by: queries)
    hasCarrier = link.map { $0.isUp && $0.hasCarrier } ?? false
    return .overrun
  }

  private func event(_ reply: NetlinkReply) -> NetworkEvent? {
    if let link = LinkState(reply) {
      guard link.index == interface.index else { return nil }
      if reply.type == LinkState.deletedLink { return link.isBridgePort ? nil : .interfaceGone }
      // The kernel reports every link change; most do not affect the carrier.
      let hadCarrier = hasCarrier
      hasCarrier = link.isUp && link.hasCarrier
      return hasCarrier == hadCarrier ? nil : .carrier(hasCarrier)
    }
    guard let entry = ConfiguredAddress(reply), entry.address == address else { return nil }
    if reply.type == ConfiguredAddress.deletedAddress {
      return entry.interface == interface.index && entry.isHost ? .addressRemoved : nil
    }
    let isLease = entry.isOurs && entry.interface == interface.index
    return isLease ? nil : .addressTaken(interface: entry.interface)
  }
}
