internal import Determinism
internal import GuardCore
package import NetworkTypes

/// The Ethernet segment of the hosts, with one client. It does not prevent duplicate addresses.
package final class SimulatedSegment {
  package var kernels: [SimulatedKernel] = []
  /// The client's neighbor cache. A real entry outlives the lag that status is allowed, so here
  /// only an announcement corrects one.
  private var neighbors = SortedMap<IPAddress, HardwareAddress>()
  /// The backends that answer the hosts' own addresses, but no floating address.
  var backendsWithoutReturnPath: [IPAddress] = []
  var onAnnouncement: () -> Void = {}

  /// The addresses that need no quorum. They rely on probes, which are therefore never lost.
  package var elected: [IPAddress] = []
  package var heartbeatLossPercent: UInt64 = 0

  private let losesProbes: Bool

  /// - Parameter losesProbes: an answered probe rejects a claim, and so hides an unsafe lease.
  package init(losesProbes: Bool = false) { self.losesProbes = losesProbes }

  /// An address in 10.77.0.0/24 or fd77::/64.
  package static func network(host: UInt8, _ family: IPAddress.Family = .v4) -> IPNetwork {
    let prefix: [UInt8] = family == .v4 ? [10, 77, 0] : [0xfd, 0x77] + repeatElement(0, count: 13)
    guard let address = IPAddress(bytes: prefix + [host]),
      let network = IPNetwork(address, length: family == .v4 ? 24 : 64)
    else { preconditionFailure("SimulatedSegment: invalid prefix \(prefix)") }
    return network
  }

  /// The host that accepts the client's packets for the address.
  func destination(of address: IPAddress) -> SimulatedKernel? {
    if neighbors[address] == nil {
      neighbors[address] = kernels.first { $0.resolves(address) }?.link.hardware
    }
    let hardware = neighbors[address]
    return kernels.first { $0.resolves(address) && $0.link.hardware == hardware }
  }

  /// Whether the backend's replies to a floating address arrive at the host.
  func returnsReplies(of backend: IPAddress, to source: IPAddress, at kernel: SimulatedKernel)
    -> Bool
  {
    !backendsWithoutReturnPath.contains(backend) && kernel.accepts(source)
      && destination(of: source) === kernel
  }

  static func gateway(_ family: IPAddress.Family) -> IPAddress {
    network(host: 254, family).address
  }

  func solicit(_ address: IPAddress, at hardware: HardwareAddress?, from sender: SimulatedKernel) {
    guard sender.isOnSegment else { return }
    if hardware == nil { sender.framesSent += 1 }
    if address == Self.gateway(address.family),
      let router = HardwareAddress(bytes: [2, 0, 0, 0, 0, 254])
    {
      return sender.onEvent(.answered(address, by: router))
    }
    for kernel in kernels where kernel !== sender && kernel.isOnSegment {
      guard let own = kernel.link.hardware, hardware ?? own == own,
        kernel.resolves(address) || kernel.ownNetworks.contains(where: { $0.address == address })
      else { continue }
      sender.onEvent(.answered(address, by: own))
    }
  }

  /// Whether a member's connection through a load balancer is accepted by the backend.
  func connects(
    _ client: SimulatedKernel, to address: IPAddress, _ listener: ListenerPort,
    target: PortForwardingRule.Target?
  ) -> Bool {
    guard client.isOnSegment, client.hasOwnAddresses,
      let holder = kernels.first(where: { $0.resolves(address) }),
      !holder.isCutOff, !holder.dropsClients,
      let rule = holder.workingRules(of: address).first(where: { $0.listener == listener }),
      let backend = rule.activeTargets.first(where: { $0 == target }) ?? rule.activeTargets.first
    else { return false }
    return !holder.unreachableBackends.contains(backend.address)
      && (rule.isDirect
        || returnsReplies(of: backend.address, to: rule.source ?? address, at: holder))
  }

  func forgetNeighbors() { neighbors = SortedMap() }

  func forgetNeighbor(_ address: IPAddress) { neighbors[address] = nil }

  func announce(_ address: IPAddress, as hardware: HardwareAddress, from sender: SimulatedKernel) {
    guard sender.isOnSegment else { return }
    sender.framesSent += address.family == .v4 ? 2 : 1
    neighbors[address] = hardware
    onAnnouncement()
    for kernel in kernels where kernel !== sender && kernel.isOnSegment {
      kernel.onEvent(.claimed(address, by: hardware))
    }
  }

  func broadcast(heartbeat: [UInt8], from sender: SimulatedKernel) {
    guard sender.isOnSegment else { return }
    for kernel in kernels where kernel !== sender && kernel.isOnSegment {
      if kernel.context.random.chance(heartbeatLossPercent, in: 100) { continue }
      kernel.onEvent(.heartbeat(heartbeat, link: kernel.link.index))
    }
  }

  func probe(_ address: IPAddress, from sender: SimulatedKernel) {
    guard sender.isConnected else { return }
    sender.framesSent += 1
    guard !losesProbes || elected.contains(address), !sender.isCutOff else { return }
    for kernel in kernels where kernel !== sender && kernel.resolves(address) && !kernel.isCutOff {
      if let hardware = kernel.link.hardware { sender.onEvent(.claimed(address, by: hardware)) }
    }
  }
}
