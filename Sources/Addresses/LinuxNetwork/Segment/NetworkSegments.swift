package import NetworkTypes

/// ARP and NDP for any number of addresses and interfaces, with one socket per address family.
package final class NetworkSegments {
  package typealias Frame = (address: IPAddress, by: HardwareAddress)

  private let arp: PacketSocket
  private let ndp: PacketSocket
  private let groups = SolicitedNodeGroups()
  private var watched: Set<AddressOnInterface> = []

  package init() throws(NetworkError) {
    arp = try PacketSocket(.v4)
    ndp = try PacketSocket(.v6)
  }

  package var descriptors: [Int32] { [arp.descriptor, ndp.descriptor] }

  /// Sets the addresses that `receive()` reports.
  package func listen(for entries: Set<AddressOnInterface>) throws(NetworkError) {
    guard entries != watched else { return }
    for socket in [arp, ndp] {
      let addresses = entries.map(\.address).filter { $0.family == socket.family }
      guard socket.isListening || !addresses.isEmpty else { continue }
      try socket.listen(PacketFilter(claimsOf: addresses, family: socket.family), on: 0)
    }
    groups.update(to: entries.filter { $0.address.family == .v6 })
    watched = entries
  }

  /// The received frames whose sender uses one of the addresses, or probes for one with ARP.
  package func receive() throws(NetworkError) -> (claims: [Frame], probes: [Frame]) {
    var (claims, probes) = ([Frame](), [Frame]())
    for (bytes, interface) in try arp.receive() {
      guard let frame = ARPFrame(bytes) else { continue }
      if watched.contains(.init(frame.sender, on: interface)) {
        claims.append((frame.sender, frame.senderHardware))
      } else if frame.sender.isUnspecified, watched.contains(.init(frame.target, on: interface)) {
        probes.append((frame.target, frame.senderHardware))
      }
    }
    for (bytes, interface) in try ndp.receive() {
      guard let frame = NDPFrame(bytes), frame.kind == .advertisement,
        watched.contains(.init(frame.target, on: interface))
      else { continue }
      claims.append((frame.target, frame.hardware))
    }
    return (claims, probes)
  }

  /// - Parameter isAllowed: evaluated immediately before each frame is sent.
  package func announce(
    _ address: IPAddress, at hardware: HardwareAddress, on interface: Int32,
    while isAllowed: () -> Bool
  ) throws(NetworkError) {
    try socket(for: address).announce(address, at: hardware, on: interface, while: isAllowed)
  }

  package func probe(
    _ address: IPAddress, from hardware: HardwareAddress, on interface: Int32
  ) throws(NetworkError) {
    try socket(for: address).probe(address, from: hardware, on: interface)
  }

  private func socket(for address: IPAddress) -> PacketSocket { address.family == .v4 ? arp : ndp }
}
