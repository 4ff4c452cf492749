internal import Determinism
internal import GuardCore
package import NetworkTypes

/// The network state of a Linux host with one Ethernet interface. It outlives Quoin's processes.
package final class SimulatedKernel {
  package static let interface = "eth0"

  let context: HostContext
  /// Without nftables, only an address's lifetime ends a lease.
  let hasNFTables: Bool
  /// The host's own addresses, one per family.
  let ownNetworks: [IPNetwork]
  private(set) var link: HostObservation.Link
  private(set) var hasLink = true
  package private(set) var hasOwnAddresses = true
  /// When the kernel removes each address that a guard has added.
  var addressExpiry = SortedMap<IPAddress, Instant>()
  var tables: [GuardTables] = []
  /// The guard's files, which a reboot removes.
  var pinRecords = SortedMap<IPAddress, [UInt8]>()
  var lastGuardID = 0
  var flows = FlowTable()
  /// The backends that do not respond to this host.
  var unreachableBackends: [IPAddress] = []
  var sysctls: SysctlTable
  private(set) var foreignFirewallDropsForwarded = false
  /// When other software last changed Quoin's rules, until a guard has cleaned up.
  private(set) var rulesTamperedAt: Instant?
  private var savedRuleset: [GuardTables] = []

  /// Whether the operator has asked the guard to keep forwarding enabled.
  private(set) var guardOwnsForwarding = false
  /// The ARP and neighbor discovery frames that guards have sent.
  package internal(set) var framesSent = 0

  /// A negative control for the observers: the host secretly answers for every address it ever had.
  package var neverReleases = false
  var addressesEverAdded: [IPAddress] = []
  /// Faults that nothing on the host shows: a switch port in the wrong VLAN, and a rule or device
  /// that drops the packets of load balancers' clients.
  var isCutOff = false
  var dropsClients = false
  var hasDefaultRoute = true

  var failsQueries = false
  var failsChanges = false
  var losesEvents = false
  /// Delivers netlink events and frames to the guard.
  var onEvent: (HostNetworkEvent) -> Void = { _ in }
  /// Called when the host may have begun to answer or forward for an address.
  var onExposure: (IPAddress) -> Void = { _ in }

  package init(number: UInt8, hasNFTables: Bool, _ context: HostContext) {
    (self.context, self.hasNFTables) = (context, hasNFTables)
    ownNetworks = [.v4, .v6].map { SimulatedSegment.network(host: number, $0) }
    link = HostObservation.Link(
      index: 2, name: Self.interface, hardware: HardwareAddress(bytes: [2, 0, 0, 0, 0, number]),
      hasCarrier: true)
    sysctls = SysctlTable(interface: link.name)
  }

  // MARK: Packets

  var isConnected: Bool { hasLink && link.hasCarrier }
  var isOnSegment: Bool { isConnected && !isCutOff }
  package var addresses: [IPAddress] { addressExpiry.keys.filter(has) }

  func has(_ address: IPAddress) -> Bool {
    addressExpiry[address].map { context.now < $0 } ?? false
  }

  package func isPinned(_ address: IPAddress) -> Bool { addressExpiry[address] == .distantFuture }

  /// Whether the host responds in any way as the owner of the address.
  package func answers(_ address: IPAddress) -> Bool {
    accepts(address) || resolves(address) || neverReleases && addressesEverAdded.contains(address)
  }

  /// Whether the host accepts packets for the address that are sent to its MAC address.
  package func accepts(_ address: IPAddress) -> Bool {
    has(address) && isConnected
      && !tables.contains { $0.blocksLocalTraffic(to: address, at: context.now) }
  }

  /// Whether the host replies to ARP requests or neighbor solicitations for the address.
  package func resolves(_ address: IPAddress) -> Bool {
    has(address) && isConnected && sysctls.resolves(address.family)
      && !tables.contains { $0.blocksResolution(of: address, at: context.now) }
  }

  /// Whether the host passes packets for the address to a backend.
  func forwards(_ address: IPAddress) -> Bool {
    !workingRules(of: address).isEmpty || flows.translates(address) && canTranslate(address)
  }

  func blocksRoutedTraffic(to address: IPAddress) -> Bool {
    tables.contains { $0.blocksRoutedTraffic(to: address, at: context.now) }
  }

  /// Direct mode acts on local delivery, so forwarding sysctls and forward chains do not apply.
  func workingRules(of address: IPAddress) -> [PortForwardingRule] {
    tables.flatMap { $0.forwarding(of: address) }
      .filter { $0.isDirect ? accepts(address) && hasOwnAddresses : canTranslate(address) }
  }

  private func canTranslate(_ address: IPAddress) -> Bool {
    canForward(address.family) && !blocksRoutedTraffic(to: address)
  }

  func canForward(_ family: IPAddress.Family) -> Bool {
    isConnected && hasOwnAddresses && sysctls.forwards(family) && !foreignFirewallDropsForwarded
  }

  /// Forwards a packet of a connection that never ends to each port, and returns the backends that
  /// new connections may reach.
  package func forwardConnection(to address: IPAddress) -> [PortForwardingRule.Target] {
    workingRules(of: address).flatMap { rule in
      let client = SimulatedSegment.network(host: 230, address.family).address
      _ = flows.forward(from: client, port: 50_000, to: address, by: rule)
      return rule.activeTargets
    }
  }

  func forward(
    from client: IPAddress, port: UInt16, to address: IPAddress, _ listener: ListenerPort
  )
    -> FlowOverride?
  {
    workingRules(of: address).first { $0.listener == listener }
      .flatMap { flows.forward(from: client, port: port, to: address, by: $0) }
  }

  // MARK: Other software

  package func apply(_ change: KernelChange) {
    switch change {
    case .flushRuleset: replaceRules(with: [])
    case .flushARPFamily: replaceRules(with: copyTables { $0.hasARP = false })
    case .flushInetFamily: replaceRules(with: copyTables { $0.hasInet = false })
    case .saveRuleset: savedRuleset = copyTables { $0.isCopy = true }
    case .loadRuleset: replaceRules(with: savedRuleset)
    case .dropForwarded(let drops): foreignFirewallDropsForwarded = drops
    case .renameLink(let name):
      link.name = name
      sysctls.rename(to: name)
    case .changeHardwareAddress:
      var bytes = link.hardware?.bytes ?? []
      bytes[4] &+= 1
      link.hardware = HardwareAddress(bytes: bytes)
    case .carrier(let hasCarrier): link.hasCarrier = hasCarrier
    case .deleteLink: (hasLink, addressExpiry) = (false, SortedMap())
    case .createLink:
      hasLink = true
      link.index += 1
      sysctls.resetInterface()
    case .ownAddresses(let exist): hasOwnAddresses = exist
    // An observation has no labels, so only the event remains.
    case .relabelAddresses: break
    case .removeManagedAddresses: addressExpiry = SortedMap()
    }
    if !losesEvents { onEvent(.changed) }
    for address in addressExpiry.keys { onExposure(address) }
  }

  /// Linux sends no event for most sysctls.
  func set(_ setting: SysctlTable.Setting, to value: Int) {
    sysctls[setting] = value
    if sysctls[.disableIPv6] != 0 { addressExpiry.removeAll { key, _ in key.family == .v6 } }
  }

  package func setUpForwarding(byGuard: Bool) {
    guardOwnsForwarding = byGuard
    guard !byGuard else { return }
    sysctls[.acceptRA] = 2
    (sysctls[.forwardingV4], sysctls[.forwardingV6], sysctls[.liberalTracking]) = (1, 1, 1)
  }

  /// Checks *Harmless*: the guard changes only what it was asked to, and the host keeps its routes.
  func setByGuard(_ setting: SysctlTable.Setting, to value: Int) {
    let hadRoute = sysctls.keepsAdvertisedRoute
    set(setting, to: value)
    if !guardOwnsForwarding || [.arpIgnore, .linkARPIgnore, .disableIPv6].contains(setting) {
      context.reportViolation("harm to sysctls: the guard of \(context.name) sets \(setting)")
    } else if hasLink, hadRoute, !sysctls.keepsAdvertisedRoute {
      context.reportViolation("harm to routes: \(context.name) loses its IPv6 default route")
    }
  }

  /// The host will boot with the ruleset that was saved last.
  func losePower() {
    (addressExpiry, pinRecords, flows) = (SortedMap(), SortedMap(), FlowTable())
    replaceRules(with: savedRuleset)
  }

  /// Called after a guard's change, which may have undone the last effects of other software.
  func noteRepair() {
    let isFenced = { address in self.tables.contains { $0.fences[address]?.isFull == true } }
    guard rulesTamperedAt != nil, tables.allSatisfy(\.isIntact),
      (addresses + flows.translatedAddresses).allSatisfy(isFenced)
    else { return }
    rulesTamperedAt = nil
  }

  private func copyTables(_ change: (inout GuardTables) -> Void) -> [GuardTables] {
    tables.compactMap {
      var copy = $0
      change(&copy)
      return copy.hasInet || copy.hasARP ? copy : nil
    }
  }

  private func replaceRules(with new: [GuardTables]) {
    guard !tables.isEmpty || !new.isEmpty else { return }
    (tables, rulesTamperedAt) = (new, context.now)
  }
}
