import Glibc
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
  package let descriptor: Int32

  private let closeDescriptor: (Int32) -> Void
  private var buffer = [UInt8](repeating: 0, count: Limits.frame)

  /// Starts listening. Needs CAP_NET_RAW.
  /// - Parameter closeDescriptor: replaces close(2) on deinitialization.
  package init(
    for address: IPAddress, on interface: NetworkInterface,
    closeDescriptor: ((Int32) -> Void)? = nil
  ) throws(NetworkError) {
    self.closeDescriptor = closeDescriptor ?? { _ = close($0) }
    self.address = address
    self.interface = interface
    // Protocol 0 receives nothing, so no frame arrives before the filter is attached.
    descriptor = socket(
      AF_PACKET, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
    guard descriptor >= 0 else { throw .system("open a packet socket", errno) }
    try PacketFilter(for: address).attach(to: descriptor)
    let etherType =
      switch address.family {
      case .v4: ARPFrame.etherType
      case .v6: NDPFrame.etherType
      }
    // Build a `sockaddr_ll` (linux/if_packet.h): family, protocol and interface index. bind(2)
    // ignores the remaining fields.
    let linkAddress =
      ByteOrder.host(UInt16(AF_PACKET)) + ByteOrder.network(etherType)
      + ByteOrder.host(interface.index) + [UInt8](repeating: 0, count: 12)
    guard withSocketAddress(linkAddress, { bind(descriptor, $0, $1) }) == 0 else {
      throw .system("listen for ARP and NDP packets", errno)
    }
  }

  deinit { closeDescriptor(descriptor) }

  /// Sends one round of gratuitous ARP or one neighbor advertisement; the caller schedules repeats.
  /// Throws `refused` with ENOBUFS if the `AddressFence` is blocking the address's traffic.
  package func announce() throws(NetworkError) {
    switch address.family {
    case .v4:
      for frame in ARPFrame.announcements(of: address, at: interface.hardwareAddress) {
        try send(frame.bytes, "announce the address")
      }
    case .v6:
      let frame = NDPFrame.announcement(of: address, at: interface.hardwareAddress)
      try send(frame.bytes, "announce the address")
    }
  }

  /// Probes for other hosts that use the address. `receive()` reports their responses as `claimed`
  /// events. Probing works even while the `AddressFence` blocks the address's traffic.
  package func probe() throws(NetworkError) {
    let hardware = interface.hardwareAddress
    switch address.family {
    case .v4: try send(ARPFrame.probe(for: address, from: hardware).bytes, "probe for the address")
    case .v6:
      try send(NDPFrame.probe(for: address, from: hardware).bytes, "probe for the address")
    }
  }

  /// The events since the last call, oldest first, from at most `Limits.maxFramesPerRead` frames.
  /// Empty while the interface is down.
  package func receive() throws(NetworkError) -> [NeighborEvent] {
    var events: [NeighborEvent] = []
    for _ in 0..<Limits.maxFramesPerRead {
      let count = buffer.withUnsafeMutableBytes { recv(descriptor, $0.baseAddress, $0.count, 0) }
      guard count >= 0 else {
        let code = errno
        if code == EINTR { continue }
        if code == EAGAIN || code == ENETDOWN { break }
        throw .system("listen for ARP and NDP packets", code)
      }
      if let event = event(in: Array(buffer[..<count])) { events.append(event) }
    }
    return events
  }

  private func event(in frame: [UInt8]) -> NeighborEvent? {
    switch address.family {
    case .v4: ARPFrame(frame)?.event(about: address, to: interface.hardwareAddress)
    case .v6: NDPFrame(frame)?.event(about: address, to: interface.hardwareAddress)
    }
  }

  private func send(_ frame: [UInt8], _ operation: String) throws(NetworkError) {
    let sent = frame.withUnsafeBytes { Glibc.send(descriptor, $0.baseAddress, $0.count, 0) }
    guard sent == frame.count else { throw .system(operation, errno) }
  }
}
