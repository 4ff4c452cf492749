internal import Determinism
internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import ProcessSupport
internal import Synchronization

/// Determines which host holds each address, without querying Quoin or sharing code with it.
///
/// The observer sends numbered pings as Ethernet broadcasts, so every host with the address replies
/// regardless of ARP caches. Two replies to one ping mean that two hosts hold the address.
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
  private static let frames = ProbeFrames(
    mac: TestNetworkTopology.clientMAC, address: TestNetworkTopology.clientAddress)

  private let descriptor: Int32
  private let state = Mutex(State())
  private let thread = MultiThreadedEventLoopGroup(numberOfThreads: 1)

  init(period: TimeAmount) throws(HarnessError) {
    descriptor = try PacketSocket.open(in: TestNetworkTopology.client, etherType: ProbeFrames.ipv4)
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
        let frame = Self.frames.ping(
          address,
          payload: withUnsafeBytes(of: (state.sweep, BootClock.now().nanoseconds), Array.init))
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
}
