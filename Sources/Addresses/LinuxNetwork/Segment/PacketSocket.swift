import Glibc
import NetworkTypes

/// A packet(7) socket, by default for ARP (IPv4) or NDP (IPv6). Its frames bypass the fence.
final class PacketSocket {
  let descriptor: Int32
  let family: IPAddress.Family
  private let etherType: UInt16
  private var filter: PacketFilter?
  private var buffer: [UInt8]

  /// The socket receives nothing, and costs other traffic nothing, until `listen` is called.
  init(_ family: IPAddress.Family, etherType: UInt16? = nil, bytes: Int = Limits.frame)
    throws(NetworkError)
  {
    (self.family, buffer) = (family, [UInt8](repeating: 0, count: bytes))
    self.etherType = etherType ?? (family == .v4 ? ARPFrame.etherType : NDPFrame.etherType)
    descriptor = socket(
      AF_PACKET, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
    guard descriptor >= 0 else { throw .system("open a packet socket", errno) }
  }

  /// Closing a packet socket waits for an RCU grace period, which can outlast the VIP's lease, so
  /// another thread does it.
  deinit {
    var thread = pthread_t()
    let code = pthread_create(
      &thread, nil,
      { argument in
        close(Int32(Int(bitPattern: argument)))
        return nil
      }, UnsafeMutableRawPointer(bitPattern: Int(descriptor)))
    if code == 0 { pthread_detach(thread) } else { close(descriptor) }
  }

  /// Enlarges the receive buffer; in a user namespace, only up to net.core.rmem_max.
  func reserve(_ bytes: Int32) {
    let value = ByteOrder.host(bytes)
    for option in [SO_RCVBUFFORCE, SO_RCVBUF] {
      if setsockopt(descriptor, SOL_SOCKET, option, value, socklen_t(value.count)) == 0 { return }
    }
  }

  var isListening: Bool { filter != nil }

  /// - Parameter interface: an index, or zero for all present and future interfaces.
  func listen(_ filter: PacketFilter, on interface: Int32) throws(NetworkError) {
    if filter != self.filter { try filter.attach(to: descriptor) }
    let address = linkAddress(interface, etherType: ByteOrder.network(etherType))
    guard withSocketAddress(address, { bind(descriptor, $0, $1) }) == 0 else {
      throw .system("bind a packet socket", errno)
    }
    self.filter = filter
  }

  /// - Parameter isAllowed: evaluated immediately before each frame is sent.
  func announce(
    _ address: IPAddress, at hardware: HardwareAddress, on interface: Int32, isRouter: Bool = false,
    while isAllowed: () -> Bool = { true }
  ) throws(NetworkError) {
    var advertisement = NDPFrame.announcement(of: address, at: hardware)
    advertisement.isRouter = isRouter
    let frames =
      switch family {
      case .v4: ARPFrame.announcements(of: address, at: hardware).map(\.bytes)
      case .v6: [advertisement.bytes]
      }
    for frame in frames where isAllowed() { try send(frame, on: interface, "announce the address") }
  }

  func probe(
    _ address: IPAddress, from hardware: HardwareAddress, on interface: Int32
  ) throws(NetworkError) {
    let frame =
      switch family {
      case .v4: ARPFrame.probe(for: address, from: hardware).bytes
      case .v6: NDPFrame.probe(for: address, from: hardware).bytes
      }
    try send(frame, on: interface, "probe for the address")
  }

  /// Up to `Limits.maxFramesPerRead` queued frames, oldest first.
  func receive() throws(NetworkError) -> [(frame: [UInt8], interface: Int32)] {
    var frames: [(frame: [UInt8], interface: Int32)] = []
    for _ in 0..<Limits.maxFramesPerRead {
      var sender = sockaddr()
      var length = socklen_t(MemoryLayout<sockaddr>.size)
      let count = recvfrom(descriptor, &buffer, buffer.count, 0, &sender, &length)
      guard count >= 0 else {
        let code = errno
        if code == EINTR { continue }
        if code == EAGAIN || code == ENETDOWN { break }
        throw .system("read from a packet socket", code)
      }
      let interface = withUnsafeBytes(of: sender) {
        $0.loadUnaligned(fromByteOffset: 4, as: Int32.self)
      }
      frames.append((Array(buffer[..<count]), interface))
    }
    return frames
  }

  func send(_ frame: [UInt8], on interface: Int32, _ operation: String) throws(NetworkError) {
    let sent = withSocketAddress(linkAddress(interface, etherType: Array(frame[12..<14]))) {
      sendto(descriptor, frame, frame.count, 0, $0, $1)
    }
    guard sent == frame.count else { throw .system(operation, errno) }
  }

  /// A `sockaddr_ll` (linux/if_packet.h): family, protocol, interface index and unused fields.
  private func linkAddress(_ interface: Int32, etherType: [UInt8]) -> [UInt8] {
    ByteOrder.host(UInt16(AF_PACKET)) + etherType
      + ByteOrder.host(interface) + [UInt8](repeating: 0, count: 12)
  }
}
