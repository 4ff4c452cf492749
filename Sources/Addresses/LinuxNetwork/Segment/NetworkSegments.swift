package import NetworkTypes

/// ARP and NDP for any number of addresses and interfaces, with one socket per address family, and
/// the heartbeats of addresses that need no quorum.
package final class NetworkSegments {
  package typealias Frame = (address: IPAddress, by: HardwareAddress)

  private let arp: PacketSocket
  private let ndp: PacketSocket
  private let heartbeats: PacketSocket
  /// IEEE 802's first EtherType for local use.
  private static let heartbeatType: UInt16 = 0x88B5
  private let groups = SolicitedNodeGroups()
  private var watched: Set<AddressOnInterface> = []

  package init() throws(NetworkError) {
    arp = try PacketSocket(.v4)
    ndp = try PacketSocket(.v6)
    heartbeats = try PacketSocket(.v4, etherType: Self.heartbeatType, bytes: Limits.heartbeatFrame)
  }

  package var descriptors: [Int32] { [arp.descriptor, ndp.descriptor, heartbeats.descriptor] }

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

  /// The received frames whose sender uses one of the addresses, or probes for one with ARP. An
  /// answer is a reply to this host alone, and is not among the claims.
  package func receive() throws(NetworkError) -> (
    claims: [Frame], answers: [Frame], probes: [Frame]
  ) {
    var (claims, answers, probes) = ([Frame](), [Frame](), [Frame]())
    func add(_ frame: Frame, isReply: Bool, _ bytes: [UInt8]) {
      if isReply, bytes[0] & 1 == 0 { answers.append(frame) } else { claims.append(frame) }
    }
    for (bytes, interface) in try arp.receive() {
      guard let frame = ARPFrame(bytes) else { continue }
      if watched.contains(.init(frame.sender, on: interface)) {
        add((frame.sender, frame.senderHardware), isReply: frame.operation == .reply, bytes)
      } else if frame.sender.isUnspecified, watched.contains(.init(frame.target, on: interface)) {
        probes.append((frame.target, frame.senderHardware))
      }
    }
    for (bytes, interface) in try ndp.receive() {
      guard let frame = NDPFrame(bytes), frame.kind == .advertisement,
        watched.contains(.init(frame.target, on: interface))
      else { continue }
      add((frame.target, frame.hardware), isReply: true, bytes)
    }
    return (claims, answers, probes)
  }

  /// Resolves the address as a client would, by unicast if `destination` is known.
  package func solicit(
    _ address: IPAddress, at destination: HardwareAddress?, from source: IPAddress,
    _ hardware: HardwareAddress, on interface: Int32
  ) throws(NetworkError) {
    var solicitation = NDPFrame(
      kind: .solicitation, hardware: hardware, source: source, target: address)
    solicitation.unicastTo = destination
    let frame =
      address.family == .v6
      ? solicitation.bytes
      : ARPFrame.request(for: address, from: source, hardware, to: destination).bytes
    try socket(for: address).send(frame, on: interface, "resolve \(address)")
  }

  /// - Parameter isAllowed: evaluated immediately before each frame is sent.
  package func announce(
    _ address: IPAddress, at hardware: HardwareAddress, on interface: Int32, isRouter: Bool = false,
    while isAllowed: () -> Bool
  ) throws(NetworkError) {
    try socket(for: address).announce(
      address, at: hardware, on: interface, isRouter: isRouter, while: isAllowed)
  }

  package func probe(
    _ address: IPAddress, from hardware: HardwareAddress, on interface: Int32
  ) throws(NetworkError) {
    try socket(for: address).probe(address, from: hardware, on: interface)
  }

  /// The first call also starts receiving, so that no other host pays for the frames.
  package func broadcast(heartbeat: [UInt8], from hardware: HardwareAddress, on interface: Int32)
    throws(NetworkError)
  {
    if !heartbeats.isListening { try heartbeats.listen(.all, on: 0) }
    let header = ARPFrame.broadcast + hardware.bytes + ByteOrder.network(Self.heartbeatType)
    try heartbeats.send(header + heartbeat, on: interface, "send a heartbeat")
  }

  package func receiveHeartbeats() throws(NetworkError) -> [(payload: [UInt8], interface: Int32)] {
    guard heartbeats.isListening else { return [] }
    return try heartbeats.receive().map { (Array($0.dropFirst(SYNFrame.ethernetBytes)), $1) }
  }

  private func socket(for address: IPAddress) -> PacketSocket { address.family == .v4 ? arp : ndp }
}
