package import NetworkTypes

/// An ARP or NDP message about the address from another host.
package enum NeighborEvent: Hashable, Sendable {
  /// A host claims the address, in a probe response or an announcement.
  case claimed(by: HardwareAddress)
  /// A host probes for the address before using it (RFC 5227 §2.1.1, RFC 4862 §5.4).
  case probed(by: HardwareAddress)
  /// A host is resolving the address.
  case requested(by: HardwareAddress)
}

/// Sends and receives ARP (IPv4) or NDP (IPv6) for one address. Not thread-safe.
package final class NeighborDiscoverySocket {
  package let address: IPAddress
  package let interface: NetworkInterface
  /// The socket's file descriptor. Poll it for POLLIN before calling `receive()`, which never
  /// blocks.
  package var descriptor: Int32 { socket.descriptor }

  private let socket: PacketSocket

  /// Starts listening. Needs CAP_NET_RAW.
  package init(for address: IPAddress, on interface: NetworkInterface) throws(NetworkError) {
    self.address = address
    self.interface = interface
    socket = try PacketSocket(address.family)
    try socket.listen(PacketFilter(for: address), on: interface.index)
  }

  /// Sends one round of gratuitous ARP or one neighbor advertisement.
  package func announce() throws(NetworkError) {
    try socket.announce(address, at: interface.hardwareAddress, on: interface.index)
  }

  /// Probes for other hosts that use the address. `receive()` reports their responses as `claimed`.
  package func probe() throws(NetworkError) {
    try socket.probe(address, from: interface.hardwareAddress, on: interface.index)
  }

  /// The events since the last call, oldest first, from at most `Limits.maxFramesPerRead` frames.
  package func receive() throws(NetworkError) -> [NeighborEvent] {
    try socket.receive().compactMap { event(in: $0.frame) }
  }

  private func event(in frame: [UInt8]) -> NeighborEvent? {
    switch address.family {
    case .v4: ARPFrame(frame)?.event(about: address, to: interface.hardwareAddress)
    case .v6: NDPFrame(frame)?.event(about: address, to: interface.hardwareAddress)
    }
  }
}
