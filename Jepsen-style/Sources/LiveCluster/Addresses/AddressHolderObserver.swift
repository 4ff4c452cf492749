internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Determines which host holds each address, without querying Quoin or sharing code with it.
///
/// The observer sends numbered pings as Ethernet broadcasts, so every host with the address replies
/// regardless of ARP caches. Two replies to one ping mean that two hosts hold the address. The
/// observer must be created in the network namespace of the test network's client host.
final class AddressHolderObserver: Sendable {
  private struct State {
    var watchedAddresses: [String] = []
    var histories: [String: AddressHolderHistory] = [:]
    var sweep: UInt64 = 0
    var responses = 0
  }

  /// The byte offset of the ping's payload (sequence number and send time), after the Ethernet, IP
  /// and ICMP headers.
  private static let stampOffset = 42
  private static let frameSize = stampOffset + 16
  private static let etherType: UInt16 = 0x0800

  private let descriptor: Int32
  private let state = Mutex(State())
  private let thread = MultiThreadedEventLoopGroup(numberOfThreads: 1)

  init(period: TimeAmount) throws(HarnessError) {
    descriptor = socket(AF_PACKET, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), 0)
    // struct sockaddr_ll, which Glibc does not export: family, protocol, interface, and padding.
    var linkAddress = (
      UInt16(AF_PACKET), Self.etherType.bigEndian, if_nametoindex("eth0"), UInt32(0), UInt64(0)
    )
    let status = withUnsafeBytes(of: &linkAddress) { [descriptor] in
      bind(
        descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
    guard status == 0 else { throw TextFile.failure("open a packet socket on", "eth0") }
    thread.next().scheduleRepeatedTask(initialDelay: .zero, delay: period) { [self] _ in sweep() }
  }

  func stop() async {
    try? await thread.shutdownGracefully()
    close(descriptor)
  }

  /// Replaces the set of IPv4 addresses to ping.
  func watch(_ addresses: [String]) { state.withLock { $0.watchedAddresses = addresses } }

  func holder(of address: String) -> Int? {
    state.withLock { $0.histories[address]?.holder(at: $0.sweep) }
  }

  func history(of address: String) -> AddressHolderHistory {
    state.withLock { $0.histories[address] ?? AddressHolderHistory() }
  }

  var responses: Int { state.withLock { $0.responses } }

  /// A message for each address that had two holders at once.
  var overlaps: [String] {
    state.withLock {
      $0.histories.filter { !$1.conflictingHosts.isEmpty }.map {
        "hosts \($1.conflictingHosts) both held \($0)"
      }
    }
  }

  func forget(_ address: String) { state.withLock { $0.histories[address] = nil } }

  private func sweep() {
    state.withLock { state in
      state.sweep += 1
      for address in state.watchedAddresses {
        let frame = Self.ping(address, sweep: state.sweep)
        _ = send(descriptor, frame, frame.count, 0)
        receive(&state)
      }
    }
  }

  private func receive(_ state: inout State) {
    var frame = [UInt8](repeating: 0, count: Self.frameSize + 1)
    while case let size = recv(descriptor, &frame, frame.count, Int32(MSG_DONTWAIT)), size >= 0 {
      let isEchoReply = size == Self.frameSize && frame[23] == IPPROTO_ICMP && frame[34] == 0
      guard isEchoReply else { continue }
      let address = frame[26..<30].map { "\($0)" }.joined(separator: ".")
      let stamp = frame.withUnsafeBytes {
        $0.loadUnaligned(fromByteOffset: Self.stampOffset, as: (UInt64, UInt64).self)
      }
      state.responses += 1
      // The last hex digit of the source MAC address is the number of the replying host.
      state.histories[address, default: AddressHolderHistory()].recordReply(
        by: Int(frame[11] & 0xF), sweep: stamp.0, sent: stamp.1)
    }
  }

  private static func ping(_ address: String, sweep: UInt64) -> [UInt8] {
    func octets(_ text: String) -> [UInt8] { text.split(separator: ".").compactMap { UInt8($0) } }
    let ethernet =
      [UInt8](repeating: 0xFF, count: 6)
      + TestNetworkTopology.clientMAC.split(separator: ":").compactMap { UInt8($0, radix: 16) }
      + withUnsafeBytes(of: etherType.bigEndian, Array.init)
    let header: [UInt8] = [0x45, 0, 0, UInt8(frameSize - 14), 0, 0, 0, 0, 64, 1, 0, 0]
    let echo: [UInt8] = [8, 0, 0, 0, 0, 0, 0, 0]
    return ethernet
      + withChecksum(header + octets(TestNetworkTopology.clientAddress) + octets(address), at: 10)
      + withChecksum(echo + withUnsafeBytes(of: (sweep, BootClock.now), Array.init), at: 2)
  }

  /// Inserts the Internet checksum (RFC 1071) at `offset`.
  private static func withChecksum(_ bytes: [UInt8], at offset: Int) -> [UInt8] {
    var sum = stride(from: 0, to: bytes.count, by: 2).reduce(0) {
      $0 + Int(bytes[$1]) << 8 + Int(bytes[$1 + 1])
    }
    while sum > 0xFFFF { sum = sum >> 16 + sum & 0xFFFF }
    var bytes = bytes
    (bytes[offset], bytes[offset + 1]) = (~UInt8(sum >> 8), ~UInt8(sum & 0xFF))
    return bytes
  }
}
