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

  /// The route to addresses that have no route of their own, or nil if there is none.
  package func defaultRoute(from source: IPAddress) throws(NetworkError) -> (
    interface: Int32, gateway: IPAddress?
  )? {
    // Documentation addresses (RFC 5737, RFC 3849). Attribute 5 is RTA_GATEWAY.
    guard let remote = IPAddress(source.family == .v4 ? "203.0.113.253" : "2001:db8:ffff::fffd"),
      let attributes = try route(to: remote, from: source.isLinkLocal ? nil : source)?.attributes(
        after: 12),
      let interface: Int32 = attributes[payload: 4].flatMap({ ByteOrder.host($0, at: 0) })
    else { return nil }
    return (interface, attributes[payload: 5].flatMap(IPAddress.init(bytes:)))
  }

  /// The resolved entries of the kernel's neighbor table, those that are known to be reachable
  /// first.
  package func neighbors(_ family: IPAddress.Family, on interface: Int32) throws(NetworkError) -> [(
    IPAddress, HardwareAddress
  )] {
    // RTM_GETNEIGH. A `struct ndmsg` has the interface at offset 4, and the state at 8.
    let header = [RTNetlinkMessages.code(of: family)] + [UInt8](repeating: 0, count: 11)
    let entries = try socket.dump(NetlinkMessage(30, .dump, header: header), "list neighbors")
      .filter { ByteOrder.host($0.payload, at: 4) == interface }
    // NUD_REACHABLE, then NUD_STALE, _DELAY, _PROBE and _PERMANENT.
    return ([0x02, 0x9c] as [UInt16]).flatMap { states in
      entries.compactMap { entry -> (IPAddress, HardwareAddress)? in
        let attributes = entry.attributes(after: 12)
        guard (ByteOrder.host(entry.payload, at: 8) ?? 0) & states != 0,
          let address = attributes[payload: 1].flatMap(IPAddress.init(bytes:)),
          let hardware = attributes[payload: 2].flatMap(HardwareAddress.init(bytes:))
        else { return nil }
        return (address, hardware)
      }
    }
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
  package func allExceptOtherGuards() throws(NetworkError) -> [ConfiguredAddress] {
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
