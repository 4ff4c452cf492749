internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import SimulatedHosts

/// The hosts that can hold addresses, with their segment, nemesis and observers.
struct HostFleet {
  static let vip = SimulatedSegment.network(host: 100).address

  let hosts: [SimulatedHost]
  let segment: SimulatedSegment
  let nemesis: HostNemesis
  let exclusivity: ExclusivityObserver
  let reachability: ReachabilityObserver
  var elections: ElectionObserver
  /// Whether the operator has requested that the first elected address need a quorum again.
  var isLeavingMode = false
  /// When each address last had two holders.
  var overlappedAt = SortedMap<IPAddress, Instant>()

  init(_ hosts: [SimulatedHost], on segment: SimulatedSegment, _ random: SeededRandom) {
    (self.hosts, self.segment) = (hosts, segment)
    elections = ElectionObserver(hosts)
    nemesis = HostNemesis(hosts, random)
    exclusivity = ExclusivityObserver(hosts, on: segment)
    reachability = ReachabilityObserver(hosts, on: segment)
  }

  /// The indexes of the nodes whose kernels answer for the address.
  func holders(of address: IPAddress) -> [Int] {
    hosts.compactMap { $0.kernel.answers(address) ? $0.index : nil }
  }

  func isReachable(_ address: IPAddress) -> Bool {
    hosts.contains { reachability.outage(of: address, on: $0) == nil }
  }
}
