internal import Glibc

/// Finds the hosts that answer for an address, forward for it or run its unit.
///
/// It listens at every backend. A host's frame from a service address is evidence, and so is one
/// that it passes on to a backend in direct mode.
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
  /// How many source ports the probes of new flows use. Each is forgotten before it is used again.
  private static let flowCount = 4096

  private typealias Probe = (namespace: String, frame: [UInt8])

  /// By namespace.
  private let sockets: [String: Int32]
  private let frames: [Probe]
  private let balancers: [TestAddress]
  private let unitLockFiles: [String]

  init(_ addresses: [TestAddress], unitLockFiles: [String]) throws(HarnessError) {
    var sockets: [String: Int32] = [:]
    for name in [TestNetworkTopology.observer] + BackendHost.all.map(\.namespace) {
      sockets[name] = try PacketSocket.open(in: name, etherType: PacketSocket.everyEtherType)
    }
    (self.sockets, self.unitLockFiles) = (sockets, unitLockFiles)
    balancers = addresses.filter { $0.listeners.contains(where: \.isUDP) }
    // A flow that never ends finds a former holder that forwards by connection tracking alone.
    frames = Self.datagrams(to: balancers, flow: Self.flowCount) + addresses.flatMap(Self.requests)
  }

  deinit { for socket in sockets.values { close(socket) } }

  /// Lists two hosts for an address only if both appear in three consecutive rounds of probes. A
  /// handover can put both in one round, and a late reply in a second.
  func sweep(number: Int) -> Sweep {
    let frames = frames + Self.datagrams(to: balancers, flow: number % Self.flowCount)
    var found = probe(frames)
    for _ in 0..<2 where found.values.contains(where: { $0.count > 1 }) {
      let next = probe(frames)
      for (address, hosts) in found where hosts.count > 1 {
        found[address] = next[address]?.filter { hosts[$0.key] != nil }
      }
    }
    return found
  }

  private static func sender(to target: TestAddress) -> (namespace: String, ProbeFrames) {
    if target == .siteSource {
      let host = BackendHost.inside[0]
      return (host.namespace, ProbeFrames(mac: host.mac, address: host.address))
    }
    let own = target.isIPv6 ? ipv6Address : TestNetworkTopology.observerAddress
    let frames = ProbeFrames(mac: TestNetworkTopology.observerMAC, address: own)
    return (TestNetworkTopology.observer, frames)
  }

  private static func requests(to target: TestAddress) -> [Probe] {
    let ((namespace, sender), address) = (sender(to: target), target.rawValue)
    guard !target.isIPv6 else { return [(namespace, sender.neighborSolicitation(address))] }
    return [sender.arpRequest(address), sender.ping(address, payload: [])].map { (namespace, $0) }
  }

  private static func datagrams(to targets: [TestAddress], flow: Int) -> [Probe] {
    targets.flatMap { target -> [Probe] in
      let (namespace, sender) = sender(to: target)
      return sender.datagrams(
        to: target.rawValue, port: target.port, from: UInt16(10_000 + flow), via: hostMACs
      ).map { (namespace, $0) }
    }
  }

  private static let backendMACs = BackendHost.direct.flatMap { [$0.mac, $0.otherMAC] }.map(
    ProbeFrames.bytes(ofMAC:))
  private static let insideMACs = SharedHost.all.map { ProbeFrames.bytes(ofMAC: $0.insideMAC) }
  private static let hostMACs = SharedHost.all.flatMap { [$0.mac, $0.otherMAC] }.map(
    ProbeFrames.bytes(ofMAC:))

  private func probe(_ frames: [Probe]) -> Sweep {
    // On veth links, the kernel delivers a frame and its reply before `send` returns.
    for (namespace, frame) in frames { _ = send(sockets[namespace] ?? -1, frame, frame.count, 0) }
    var found = Sweep()
    var frame = [UInt8](repeating: 0, count: 54)
    for socket in sockets.values {
      while recv(socket, &frame, frame.count, Int32(MSG_DONTWAIT)) >= 0 {
        // In direct mode, the backends also send from the service address.
        let mac = Array(frame[6..<12])
        guard Self.hostMACs.contains(mac) || Self.insideMACs.contains(mac),
          let (bytes, evidence) = Self.directDestination(of: frame) ?? Self.source(of: frame),
          let address = Self.addresses[Array(bytes)]
        else { continue }
        let owner = evidence == .forwarding ? address.primary : address
        found[owner, default: [:]][Int(frame[11] & 0xF), default: []].insert(evidence)
      }
    }
    for (index, path) in unitLockFiles.enumerated() where Self.isLocked(path) {
      found[.unit, default: [:]][index + 1, default: []].insert(.process)
    }
    return found
  }

  /// Direct mode keeps the service address as the destination.
  private static func directDestination(of frame: [UInt8]) -> (ArraySlice<UInt8>, Evidence)? {
    guard backendMACs.contains(Array(frame[..<6])) else { return nil }
    let type = UInt16(frame[12]) << 8 | UInt16(frame[13])
    let destination = type == ProbeFrames.ipv4 ? frame[30..<34] : frame[38..<54]
    return type != ProbeFrames.arp && addresses[Array(destination)]?.isDirect == true
      ? (destination, .forwarding) : nil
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
