/// Notices other programs' changes to interfaces, addresses and routes (rtnetlink(7)).
package final class InterfaceMonitor {
  private let socket: NetlinkSocket
  private let addresses: InterfaceAddresses

  package init(ignoring addresses: InterfaceAddresses) throws(NetworkError) {
    self.addresses = addresses
    // RTMGRP_LINK, then RTMGRP_IPV4_ and RTMGRP_IPV6_ IFADDR and ROUTE.
    socket = try NetlinkSocket(.route, groups: 0x1 | 0x10 | 0x40 | 0x100 | 0x400)
    try PacketFilter(routeNotificationsExceptFrom: addresses.socket.port(), owner: addresses.owner)
      .attach(to: socket.descriptor)
  }

  package var descriptor: Int32 { socket.descriptor }

  /// Whether anything may have changed since the last call.
  package func takeChange() -> Bool {
    var hasChanged = false
    let isComplete = socket.readNotifications { hasChanged = hasChanged || isForeign($0) }
    return hasChanged || !isComplete
  }

  /// False for any guard's renewals, and for this guard's removals.
  private func isForeign(_ notification: NetlinkReply) -> Bool {
    guard let entry = ConfiguredAddress(notification), entry.isOurs else { return true }
    return notification.type == ConfiguredAddress.deletedAddress
      && (entry.owner != addresses.owner
        || addresses.added.contains(.init(entry.address, on: entry.interface)))
  }
}
