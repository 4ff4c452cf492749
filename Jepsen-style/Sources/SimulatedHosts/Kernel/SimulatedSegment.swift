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

  func forgetNeighbor(_ address: IPAddress) { neighbors[address] = nil }

  func announce(_ address: IPAddress, as hardware: HardwareAddress, from sender: SimulatedKernel) {
    guard sender.isConnected else { return }
    sender.framesSent += address.family == .v4 ? 2 : 1
    neighbors[address] = hardware
    onAnnouncement()
    for kernel in kernels where kernel !== sender && kernel.isConnected {
      kernel.onEvent(.claimed(address, by: hardware))
    }
  }

  func probe(_ address: IPAddress, from sender: SimulatedKernel) {
    guard sender.isConnected else { return }
    sender.framesSent += 1
    guard !losesProbes else { return }
    for kernel in kernels where kernel !== sender && kernel.resolves(address) {
      if let hardware = kernel.link.hardware { sender.onEvent(.claimed(address, by: hardware)) }
    }
  }
}
