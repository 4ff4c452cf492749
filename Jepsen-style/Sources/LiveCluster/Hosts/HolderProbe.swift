internal import Glibc

/// Finds the hosts that answer for an address, forward for it or run its unit.
///
/// It runs beside the balancers' backend, where any frame from a service address is evidence.
final class HolderProbe: Sendable {
  enum Evidence: String, CaseIterable, Sendable {
    case arp = "ARP"
    case ipv4 = "IPv4"
    case ipv6 = "IPv6"
    case forwarding
    case process
  }

  /// For each address, the evidence by host.
  typealias Sweep = [TestAddress: [Int: Set<Evidence>]]

  static let ipv6Address = "fd77::250"
  private static let addresses = Dictionary(
    uniqueKeysWithValues: TestAddress.allCases.map { (ProbeFrames.bytes(of: $0.rawValue), $0) })
  private static let sender = ProbeFrames(
    mac: TestNetworkTopology.observerMAC, address: TestNetworkTopology.observerAddress)
  /// How many source ports the probes of new flows use. Each is forgotten before it is used again.
  private static let flowCount = 4096

  private let descriptor: Int32
  private let frames: [[UInt8]]
  private let unitLockFiles: [String]

  init(_ addresses: [TestAddress], unitLockFiles: [String]) throws(HarnessError) {
    descriptor = try PacketSocket.open(
      in: TestNetworkTopology.observer, etherType: PacketSocket.everyEtherType)
    self.unitLockFiles = unitLockFiles
    let ipv6 = ProbeFrames(mac: TestNetworkTopology.observerMAC, address: Self.ipv6Address)
    // A flow that never ends finds a former holder that forwards by connection tracking alone.
    frames =
      Self.datagrams(flow: Self.flowCount)
      + addresses.flatMap {
        $0 == .groupMember
          ? [ipv6.neighborSolicitation($0.rawValue)]
          : [Self.sender.arpRequest($0.rawValue), Self.sender.ping($0.rawValue, payload: [])]
      }
  }

  deinit { close(descriptor) }

  /// Lists two hosts for an address only if both appear in three consecutive rounds of probes. A
  /// handover can put both in one round, and a late reply in a second.
  func sweep(number: Int) -> Sweep {
    let frames = frames + Self.datagrams(flow: number % Self.flowCount)
    var found = probe(frames)
    for _ in 0..<2 where found.values.contains(where: { $0.count > 1 }) {
      let next = probe(frames)
      for (address, hosts) in found where hosts.count > 1 {
        found[address] = next[address]?.filter { hosts[$0.key] != nil }
      }
    }
    return found
  }

  private static func datagrams(flow: Int) -> [[UInt8]] {
    let target = TestAddress.udpBalancer
    return sender.datagrams(
      to: target.rawValue, port: target.port, from: UInt16(10_000 + flow), via: hostMACs)
  }

  private static let hostMACs = SharedHost.all.flatMap { [$0.mac, $0.otherMAC] }.map(
    ProbeFrames.bytes(ofMAC:))

  private func probe(_ frames: [[UInt8]]) -> Sweep {
    // On veth links, the kernel delivers a frame and its reply before `send` returns.
    for frame in frames { _ = send(descriptor, frame, frame.count, 0) }
    var found = Sweep()
    var frame = [UInt8](repeating: 0, count: 42)
    while case let size = recv(descriptor, &frame, frame.count, Int32(MSG_DONTWAIT)), size >= 0 {
      guard size == frame.count, let (source, evidence) = Self.source(of: frame),
        let address = Self.addresses[Array(source)]
      else { continue }
      found[address, default: [:]][Int(frame[11] & 0xF), default: []].insert(evidence)
    }
    for (index, path) in unitLockFiles.enumerated() where Self.isLocked(path) {
      found[.unit, default: [:]][index + 1, default: []].insert(.process)
    }
    return found
  }

  private static func source(of frame: [UInt8]) -> (ArraySlice<UInt8>, Evidence)? {
    switch UInt16(frame[12]) << 8 | UInt16(frame[13]) {
    case ProbeFrames.arp: (frame[28..<32], .arp)
    case ProbeFrames.ipv4: (frame[26..<30], frame[23] == IPPROTO_UDP ? .forwarding : .ipv4)
    case ProbeFrames.ipv6: (frame[22..<38], .ipv6)
    default: nil
    }
  }

  private static func isLocked(_ path: String) -> Bool {
    let file = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return false }
    defer { close(file) }
    guard flock(file, LOCK_EX | LOCK_NB) == 0 else { return true }
    // Closing is not enough while a child that is being spawned shares the descriptor.
    flock(file, LOCK_UN)
    return false
  }
}
