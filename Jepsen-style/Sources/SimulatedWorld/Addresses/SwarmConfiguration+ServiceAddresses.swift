internal import ClientProtocol
internal import Determinism
internal import Faults
internal import NetworkTypes
internal import SimulatedHosts

extension SwarmConfiguration {
  /// Shorter than the default, so that health changes often within a run.
  static let checkInterval = TimeSpan.milliseconds(400)
  /// The address that the operator moves from group to group.
  static let roamingAddress = address(113, .v4)

  /// The service addresses that the operator defines.
  var serviceAddresses: [ServiceAddress] {
    let kinds: [(String, ServiceAddress.Policy)] = [
      ("web", .spread), ("web", .spread), ("db", .pool), ("db", .pool), ("primary", .follow),
      ("front", .leader),
    ]
    return kinds.prefix(services).enumerated().map { number, kind in
      let address = Self.address(101 + UInt8(number), number == 4 ? .v6 : .v4)
      var service = ServiceAddress(address, name: kind.0, policy: kind.1)
      var check = HealthCheck(.program("check-\(number)"))
      (check.interval, check.timeout) = (Self.checkInterval, Self.checkInterval)
      (check.rise, check.fall) = (1, 2)
      service.check = check
      if hasServiceOptions { addOptions(to: &service, number) }
      return service
    }
  }

  /// The addresses that need no quorum: one with a hook, and a group with a load balancer.
  var electedAddresses: [ServiceAddress] {
    guard electsHolders, services > 0 else { return [] }
    var (front, balanced) = (
      ServiceAddress(Self.address(131, .v4), name: "edge", policy: .spread),
      ServiceAddress(Self.address(132, .v6), name: "edge", policy: .spread)
    )
    (front.check, front.hook) = (serviceAddresses[1].check, "hook")
    front.check?.probe = .program("check-edge")
    var balancer = LoadBalancerConfig(on: balanced.address, port: 80, isUDP: false)
    balancer.check = "tcp"
    balancer.backends = Self.backends([205, 206], for: balancer, .v6)
    (balanced.options.balancers, balanced.options.group) = ([balancer], [Self.address(133, .v4)])
    (front.options.isQuorumOptional, balanced.options.isQuorumOptional) = (true, true)
    return [front, balanced]
  }

  private func addOptions(to service: inout ServiceAddress, _ number: Int) {
    switch number {
    case 0:
      service.options.group = [Self.roamingAddress, Self.address(112, .v4)]
      service.options.unit = ManagedSystemdUnit("web.service", stopSeconds: 2)
      guard services == 2 else { return }
      service.check?.probe = .tcp(service.address, port: 80)
      service.options.startGrace = .seconds(1)
    case 1:
      service.hook = "hook"
      service.options.hookFailureCounts = true
    case 2, 4:
      let (variant, family) = (balancers[number / 4], service.address.family)
      if variant.hasSource { service.options.source = Self.address(121, family) }
      for isUDP in variant.hasUDPPort ? [false, true] : [false] {
        var balancer = LoadBalancerConfig(on: service.address, port: isUDP ? 53 : 80, isUDP: isUDP)
        (balancer.isDirect, balancer.hasClientAffinity) = (variant.isDirect, variant.hasAffinity)
        balancer.check = "tcp"
        balancer.backends = Self.backends([201, 202], for: balancer, family)
        service.options.balancers.append(balancer)
      }
    case _: break
    }
  }

  static func backends(
    _ hosts: [UInt8], for balancer: LoadBalancerConfig, _ family: IPAddress.Family
  )
    -> [LoadBalancerConfig.Backend]
  {
    hosts.compactMap {
      .init("\(PortForwardingRule.Target(address($0, family), port: balancer.port))")
    }
  }

  private static func address(_ host: UInt8, _ family: IPAddress.Family) -> IPAddress {
    SimulatedSegment.network(host: host, family).address
  }
}
