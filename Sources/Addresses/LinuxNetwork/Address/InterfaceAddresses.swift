import Glibc
package import NetworkTypes

/// Lists interfaces, addresses and routes, and adds and removes one guard's addresses.
///
/// An address is always added as a /32 or /128. If it were added as a /24 and became the
/// interface's primary address, its expiry would also remove the node's own address (see the
/// promote_secondaries sysctl).
package final class InterfaceAddresses {
  let owner: GuardID?
  let socket: NetlinkSocket
  /// What this object has added, and has neither removed nor found missing since.
  private(set) var added: Set<AddressOnInterface> = []

  package init(owner: GuardID?) throws(NetworkError) {
    self.owner = owner
    socket = try NetlinkSocket(.route)
  }

  package func links() throws(NetworkError) -> [LinkState] { try LinkState.all(by: socket) }

  package func all() throws(NetworkError) -> [ConfiguredAddress] {
    var entries: [ConfiguredAddress] = []
    for family in [IPAddress.Family.v4, .v6] {
      // A kernel without IPv6 responds with the addresses of all other families.
      entries += try socket.dump(RTNetlinkMessages.listAddresses(family), "list addresses")
        .compactMap(ConfiguredAddress.init).filter { $0.address.family == family }
    }
    added.formIntersection(
      entries.lazy.filter(\.isOurs).map { .init($0.address, on: $0.interface) })
    return entries
  }

  /// The interface by which a packet to `address` would leave, or nil if there is no route.
  package func outputInterface(to address: IPAddress, from source: IPAddress? = nil)
    throws(NetworkError) -> Int32?
  {
    // Attribute 4 is RTA_OIF.
    let attribute = try route(to: address, from: source)?.attributes(after: 12)[payload: 4]
    return attribute.flatMap { ByteOrder.host($0, at: 0) }
  }

  /// Adds the address or restarts its lifetime. The kernel may expire it up to 0.7 s late. Throws
  /// `addressTaken` instead of replacing another program's address, which would then expire.
  /// - Parameter seconds: nil pins the address: it never expires, and is never a leftover.
  package func add(
    _ address: IPAddress, to interface: (index: Int32, name: String), seconds: UInt32?
  ) throws(NetworkError) {
    func send(_ mode: NetlinkMessage.Flags) throws(NetworkError) {
      let message = RTNetlinkMessages.setAddress(
        address, on: interface, seconds: seconds ?? .max, owner: seconds == nil ? .pinned : owner,
        mode: mode)
      try socket.request([message], "add the address")
    }
    let entry = AddressOnInterface(address, on: interface.index)
    if added.contains(entry) { return try send(.replace) }
    do throws(NetworkError) {
      try send(.exclusive)
    } catch .refused(_, EEXIST) {
      let foreign = try ConfiguredAddress.all(of: address, by: socket).first { !$0.isOurs }
      if let foreign { throw .addressTaken(interface: foreign.interface) }
      try send(.replace)
    }
    added.insert(entry)
    if address.family == .v6 { try waitForLocalRoute(to: address) }
  }

  package func remove(_ address: IPAddress, from interface: Int32) throws(NetworkError) {
    do {
      try socket.request(
        [RTNetlinkMessages.removeAddress(address, index: interface)], "remove the address")
    } catch .refused(_, EADDRNOTAVAIL), .refused(_, ENODEV), .refused(_, ENXIO) {
      // The address expired, or was removed with its interface or the interface's IPv6 support.
    }
    added.remove(AddressOnInterface(address, on: interface))
  }

  /// Omits the addresses of other running guards, which a standby on the same host would otherwise
  /// remove as stale.
  package func exceptOtherGuards() throws(NetworkError) -> [ConfiguredAddress] {
    let entries = try all()
    let others = Set(entries.compactMap(\.owner).filter { $0 != owner && $0 != .pinned })
    let running = others.subtracting(try GuardID.dead(among: others))
    return entries.filter { $0.owner.map(running.contains) != true }
  }

  /// An IPv6 address's local route appears some time after RTM_NEWADDR returns. A client packet
  /// that arrived earlier would be retransmitted only after a second.
  private func waitForLocalRoute(to address: IPAddress) throws(NetworkError) {
    for _ in 0..<Limits.routePollAttempts {
      if let route = try route(to: address), RTNetlinkMessages.isLocal(route) { return }
      usleep(Limits.routePollMicroseconds)
    }
  }

  func route(to address: IPAddress, from source: IPAddress? = nil) throws(NetworkError)
    -> NetlinkReply?
  {
    do {
      return try socket.get(RTNetlinkMessages.route(to: address, from: source), "look up a route")
    } catch .refused(_, ENETUNREACH), .refused(_, EHOSTUNREACH), .refused(_, EINVAL), .notPermitted
    {
      // The last three are the results of `unreachable`, `blackhole` and `prohibit` routes.
      return nil
    }
  }
}
