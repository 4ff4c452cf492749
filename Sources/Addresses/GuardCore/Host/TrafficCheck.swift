import Determinism
import GuardProtocol
import NetworkTypes

/// Finds what would keep clients from reaching an address if this host held it.
struct TrafficCheck {
  let kernel: any HostNetwork
  let host: HostSnapshot
  let queries: HostQueries
  let settings: GuardSettings

  /// An interface that does not forward the packets of the load balancer's clients or backends.
  func linkWithoutForwarding(for channel: GuardChannel) throws(HostNetworkError)
    -> HostObservation.Link?
  {
    // Direct mode bypasses IP forwarding, and the input and forward chains of other firewalls.
    let translating = channel.forwarding.filter { !$0.isDirect }
    guard !translating.isEmpty, let first = channel.placements.first else { return nil }
    guard first.address.family == .v4 else {
      return try queries.value(of: .forwardingV6, on: nil) ?? 0 == 0 ? first.link : nil
    }
    for link in [first.link] + translating.compactMap(channel.sourceLink) {
      if try queries.value(of: .forwardingV4, on: link) ?? 0 == 0 { return link }
    }
    for target in translating.flatMap(\.targets) {
      guard let index = try queries.route(to: target.address), index != first.link.index,
        let link = host.links[index], host.interfaceAddresses(matching: target.address).isEmpty
      else { continue }
      if try queries.value(of: .forwardingV4, on: link) == 0 { return link }
    }
    return nil
  }

  /// The first problem with routes, ARP settings or another firewall.
  func problem(of channel: GuardChannel) throws(HostNetworkError) -> String? {
    for placement in channel.placements {
      if let problem = try routeProblem(placement) { return problem }
      if let problem = try arpProblem(placement) { return problem }
      guard channel.isVIP else { continue }
      let traffic = ServiceTraffic(
        to: placement.address, port: channel.hello.port, isUDP: false, on: placement.link.name,
        backends: [])
      if let problem = try firewallProblem(traffic) { return problem }
    }
    for rule in channel.forwarding where rule.isDirect {
      let first = channel.placements[0]
      var traffic = ServiceTraffic(
        to: first.address, port: rule.port, isUDP: rule.isUDP, on: first.link.name, backends: [])
      traffic.isDirect = true
      if let problem = try firewallProblem(traffic) { return problem }
    }
    for rule in channel.forwarding where !rule.isDirect && !rule.targets.isEmpty {
      if let problem = try problem(of: rule, at: channel.placements[0]) { return problem }
    }
    return nil
  }

  /// A problem that does not stop the channel's traffic now, but can break it later.
  func warning(for channel: GuardChannel) throws(HostNetworkError) -> String? {
    guard channel.forwarding.contains(where: { !$0.isDirect && !$0.isUDP }),
      try queries.value(of: .looseTracking, on: nil) == 0
    else { return kernel.limitation(hasTCPBalancer: channel.forwarding.contains { !$0.isUDP }) }
    return "breaks balanced connections when it takes over; set "
      + "net.netfilter.nf_conntrack_tcp_loose to 1"
  }

  /// Observes the backends: one list for each load balancer that has any, without traffic counts.
  func backends(of channel: GuardChannel) throws(HostNetworkError) -> [[BackendObservation]] {
    var lists: [[BackendObservation]] = []
    for rule in channel.forwarding where !rule.targets.isEmpty {
      var list: [BackendObservation] = []
      for target in rule.targets { list.append(try observe(target, of: rule, on: channel)) }
      lists.append(list)
    }
    return lists
  }

  private func observe(
    _ target: PortForwardingRule.Target, of rule: PortForwardingRule, on channel: GuardChannel
  ) throws(HostNetworkError) -> BackendObservation {
    var seen = BackendObservation(rule.listener, target)
    seen.isLocal = !host.interfaceAddresses(matching: target.address).isEmpty
    if seen.isLocal {
      guard rule.isDirect else {
        if !settings.allowsLocalRegistrations {
          seen.problem =
            "\(target.address) is this host's own address; list the backend in the "
            + "definition, or run kvctl setup --local-backends on"
        }
        return seen
      }
      seen.problem =
        "\(target.address) is on a host of the load balancer, which direct mode cannot serve; "
        + "move the backend, or use --mode nat"
    } else if rule.isDirect, !settings.allowsDirectMode {
      seen.problem = "direct mode is not allowed on this host; run kvctl setup --balancer"
    } else if rule.isDirect {
      seen.problem = try kernel.directProblem(of: target, on: channel.placements[0].link)
    } else if let route = try queries.route(to: target.address) {
      seen.isOffSourceLink = channel.sourceLink(of: rule).map { $0.index != route } ?? false
    } else {
      seen.problem = "this host has no route to \(target.address); see ip route"
    }
    return seen
  }

  private func problem(of rule: PortForwardingRule, at first: AddressPlacement)
    throws(HostNetworkError) -> String?
  {
    for target in rule.targets where try queries.route(to: target.address) != nil {
      // A backend that gets no new connections may be blocked on purpose.
      let active = rule.activeTargets
      return try firewallProblem(
        ServiceTraffic(
          to: first.address, port: rule.port, isUDP: rule.isUDP, on: first.link.name,
          backends: active.isEmpty ? rule.targets : active,
          source: rule.source))
    }
    return
      "this host has no route to any backend of \(first.address) \(rule.listener); see ip route"
  }

  private func firewallProblem(_ traffic: ServiceTraffic) throws(HostNetworkError) -> String? {
    do throws(HostNetworkError) { return try kernel.firewallProblem(for: traffic) } catch {
      guard error.isUnsupported else { throw error }
      return nil
    }
  }

  private func routeProblem(_ placement: AddressPlacement) throws(HostNetworkError) -> String? {
    guard let subnet = placement.subnet else { return try problemOutsideSubnets(placement) }
    let link = placement.link
    let routes = try queries.routes(to: subnet, from: host)
    guard !routes.isEmpty, !routes.contains(link.index) else { return nil }
    // Replies may leave by a second interface on the same segment, unless a filter forbids it.
    let other = routes.compactMap(\.self).first {
      host.subnet(of: placement.address, on: $0) != nil && host.links[$0]?.hasCarrier == true
    }
    guard let other else {
      return "this host has no route to the subnet of \(subnet) on \(link.name); restore the route"
    }
    guard placement.address.family == .v4 else { return nil }
    for filter in [HostQueries.Setting.arpFilter, .reversePathFilter]
    where try queries.effectiveValue(of: filter, on: link) == 1 {
      return "\(link.name) does not answer ARP, because its subnet is routed through "
        + "\(host.name(of: other)); set \(filter.key(on: link)) and \(filter.key(on: nil)) to 0"
    }
    return nil
  }

  private func problemOutsideSubnets(_ placement: AddressPlacement) throws(HostNetworkError)
    -> String?
  {
    let (address, link) = (placement.address, placement.link)
    if let lost = placement.lastSubnet {
      return "\(link.name) has lost this host's own address \(lost); restore it"
    }
    let hasOwnAddress = host.ownAddresses.contains {
      $0.link == link.index && $0.network.address.family == address.family
        && !$0.network.address.isLinkLocal
    }
    // An interface without an address can still serve if it has a route.
    guard !hasOwnAddress, let nearby = IPNetwork(address, length: address.bytes.count * 8 - 8),
      try !queries.routes(to: nearby, from: host).contains(link.index)
    else { return nil }
    return "\(link.name) has no address of its own and no route for replies from \(address); "
      + "configure one"
  }

  private func arpProblem(_ placement: AddressPlacement) throws(HostNetworkError) -> String? {
    guard placement.address.family == .v4 else { return nil }
    let name = placement.link.name
    // Mode 8 never replies. Mode 2 replies only within one of the interface's subnets.
    let mode = try queries.effectiveValue(of: .arpIgnore, on: placement.link)
    guard mode == 8 || mode == 2 && placement.subnet == nil else { return nil }
    return "\(name) does not answer ARP for \(placement.address), because arp_ignore is \(mode); "
      + "set net.ipv4.conf.\(name).arp_ignore and net.ipv4.conf.all.arp_ignore to 0 or 1"
  }
}
