package import Determinism
package import NetworkTypes

/// The kernel, as the guard sees it: Linux in production, a model in the simulator.
///
/// An implementation makes no decisions and repairs nothing. A query that fails throws, and never
/// reports absence. Each call returns after the kernel's acknowledgement.
package protocol HostNetwork: AnyObject {
  typealias Link = HostObservation.Link

  /// CLOCK_BOOTTIME.
  func now() -> Instant
  /// CLOCK_REALTIME, in microseconds.
  func wallClock() -> UInt64

  // MARK: Observing

  func observe() throws(HostNetworkError) -> HostObservation
  /// Reads a numeric sysctl, such as `net/ipv4/conf/eth0/forwarding`. Nil if it does not exist.
  func sysctl(_ key: String) throws(HostNetworkError) -> Int?
  /// The interface by which a packet to `address` would leave, or nil if there is no route.
  func route(to address: IPAddress) throws(HostNetworkError) -> Int32?
  /// The route that packets from `source` take to other networks, or nil if there is none.
  func defaultRoute(from source: IPAddress) throws(HostNetworkError) -> DefaultRoute?

  /// The hosts that the kernel has resolved on the link, the most recently confirmed first.
  func neighbors(_ family: IPAddress.Family, on link: Link) throws(HostNetworkError) -> [(
    IPAddress, HardwareAddress
  )]

  /// A missing kernel feature that degrades the guard but stops no traffic, worded to follow "the
  /// host". Nil if there is none.
  func limitation(hasTCPBalancer: Bool) -> String?
  /// Why the kernel cannot run such a load balancer, or nil if it can.
  func balancerProblem(_ family: IPAddress.Family, isDirect: Bool) -> String?

  /// Whether this guard's rules are exactly as it installed them. Cheap enough for every claim.
  func areRulesIntact() throws(HostNetworkError) -> Bool
  /// How another firewall blocks the traffic, with the rule to add. Nil if none is seen to.
  func firewallProblem(for traffic: ServiceTraffic) throws(HostNetworkError) -> String?

  // MARK: Changing

  func setSysctl(_ key: String, to value: Int) throws(HostNetworkError)
  /// Makes `rules` the whole of this guard's rules, changing only those that differ. A new fence is
  /// closed; the others keep their state.
  /// - Parameter replacing: whether to assume nothing and rewrite everything. Every fence is then
  ///   closed.
  func install(_ rules: [AddressRules], replacing: Bool) throws(HostNetworkError)
  /// Opens the fences until their deadlines. Throws if the rules are missing.
  /// - Returns: the addresses whose deadline was too near. Their fences are closed.
  func openFences(_ leases: [(address: IPAddress, until: Instant)]) throws(HostNetworkError)
    -> [IPAddress]
  func closeFences(_ addresses: [IPAddress]) throws(HostNetworkError)
  /// Adds the address, or restarts its lifetime. `UInt32.max` means forever.
  func add(_ address: IPAddress, to link: Link, lifetimeSeconds: UInt32) throws(HostNetworkError)
  /// Also succeeds if the address or the interface is already gone.
  func remove(_ address: IPAddress, from link: Int32) throws(HostNetworkError)
  /// Deletes the connection tracking entries that the addresses' load balancers have translated.
  /// The kernel keeps forwarding by them after the rules are gone.
  /// - Parameter held: the addresses for which other programs' NAT entries are deleted too.
  /// - Returns: false if some may remain, because one call does a bounded amount of work.
  func deleteTrackedFlows(of addresses: [IPAddress], held: [IPAddress]) throws(HostNetworkError)
    -> Bool

  /// Removes what no running guard owns: addresses first, then tracked flows, then tables. Such
  /// things come from a killed guard or a saved ruleset. Cheap if there are none.
  /// Pinned addresses stay, and so do their load balancers until this guard calls `addPinned`.
  /// - Returns: a description of each thing removed.
  func removeLeftovers() throws(HostNetworkError) -> [String]

  // MARK: Pins

  /// Adds the address without a lifetime, marked as pinned. `add` reverts both.
  func addPinned(_ address: IPAddress, to link: Link) throws(HostNetworkError)
  /// The addresses for which this guard or its predecessors have stored a record since the boot.
  func pinnedAddresses() throws(HostNetworkError) -> [IPAddress]
  func pinRecord(of address: IPAddress) throws(HostNetworkError) -> [UInt8]
  /// Atomically writes or removes a record.
  func storePinRecord(_ bytes: [UInt8]?, of address: IPAddress) throws(HostNetworkError)

  // MARK: Load balancers

  /// One bounded step of a pass over the connections of all installed balancers. It also deletes
  /// the UDP flows to evicted or removed backends. After an error, the next call begins a new pass.
  /// - Returns: nil until the pass is complete.
  func scanFlows() throws(HostNetworkError) -> [FlowScan]?
  /// Makes the connections continue on their backends. The address's rules are installed, and its
  /// fence is still closed. A flow that the kernel already has is not an error.
  func restoreFlows(_ flows: [FlowOverride], of address: IPAddress) throws(HostNetworkError)
  /// Why direct mode cannot reach the backend, or nil if it can. Calling it regularly keeps the
  /// backend's MAC address resolved.
  func directProblem(of backend: PortForwardingRule.Target, on link: Link) throws(HostNetworkError)
    -> String?

  // MARK: The network segment

  var syns: any SYNInterceptor { get }
  /// Sets the addresses for which `HostNetworkEvent.claimed` is reported.
  func listen(for addresses: [(address: IPAddress, link: Link)]) throws(HostNetworkError)
  /// Sends gratuitous ARP (two frames) or a neighbor advertisement, with the link's MAC address.
  func announce(_ address: IPAddress, on link: Link) throws(HostNetworkError)
  /// Sends one conflict probe (RFC 5227), even through a closed fence.
  func probe(_ address: IPAddress, on link: Link) throws(HostNetworkError)
  /// Sends an ARP request or a neighbor solicitation, by broadcast if `destination` is nil.
  func solicit(
    _ address: IPAddress, at destination: HardwareAddress?, from source: IPAddress, on link: Link
  ) throws(HostNetworkError)
  /// Sends an encoded `SegmentHeartbeat` to the link's segment.
  func broadcast(heartbeat: [UInt8], on link: Link) throws(HostNetworkError)

  /// Resets this host's TCP connections on the addresses.
  func resetConnections(of addresses: [IPAddress]) throws(HostNetworkError)
  /// Sends tickle ACKs to the previous holder's clients.
  func tickle(_ flows: [Flow]) throws(HostNetworkError)
}

package struct DefaultRoute: Hashable, Sendable {
  let link: Int32
  /// Nil if the route has no next hop of its own IP version.
  let gateway: IPAddress?

  package init(link: Int32, gateway: IPAddress?) { (self.link, self.gateway) = (link, gateway) }
}

/// A failed network operation, with a message and remedy for the operator.
package struct HostNetworkError: Error, Hashable, CustomStringConvertible {
  package let description: String
  /// Whether the kernel lacks the feature, so that trying again is useless.
  package let isUnsupported: Bool

  package init(_ description: String, isUnsupported: Bool = false) {
    (self.description, self.isUnsupported) = (description, isUnsupported)
  }
}

/// An unsolicited event from the host or its network.
package enum HostNetworkEvent: Hashable, Sendable {
  /// Another program may have changed a link, an address, a route or the ruleset. This only makes
  /// the next observation sooner.
  case changed
  /// The wall clock was set, which can close fences early.
  case clockStepped
  /// An ARP or neighbor discovery frame shows that another host uses the address.
  case claimed(IPAddress, by: HardwareAddress)
  /// Like `claimed`, in a reply to this host, which shows that frames pass both ways.
  case answered(IPAddress, by: HardwareAddress)
  /// Another host has sent an ARP probe for the address.
  case probed(IPAddress)
  /// Another host's encoded `SegmentHeartbeat`. Reported once this host has sent one.
  case heartbeat([UInt8], link: Int32)
}
