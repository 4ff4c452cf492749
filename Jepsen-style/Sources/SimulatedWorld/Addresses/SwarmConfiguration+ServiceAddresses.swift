internal import ClientProtocol
internal import Determinism
internal import Faults
internal import NetworkTypes
internal import SimulatedHosts

extension SwarmConfiguration {
  /// Shorter than the default, so that health changes often within a run.
  static let checkInterval = TimeSpan.milliseconds(400)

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

  private func addOptions(to service: inout ServiceAddress, _ number: Int) {
    switch number {
    case 0:
      service.options.group = [111, 112].map { Self.address($0, .v4) }
      service.options.unit = ManagedSystemdUnit("web.service", stopSeconds: 2)
      guard services == 2, !staysAtLevel4 else { return }
      service.check?.probe = .tcp(service.address, port: 80)
      service.options.startGrace = .seconds(1)
    case 1:
      service.hook = "hook"
      service.options.hookFailureCounts = true
    case 2, 4:
      var balancer = LoadBalancerConfig(on: service.address, port: 80, isUDP: false)
      balancer.check = "tcp"
      balancer.backends = [201, 202 as UInt8].compactMap {
        let host = Self.address($0, service.address.family)
        return LoadBalancerConfig.Backend("\(HostPort(host: "\(host)", port: 8080))")
      }
      service.options.balancer = balancer
    case _: break
    }
  }

  private static func address(_ host: UInt8, _ family: IPAddress.Family) -> IPAddress {
    SimulatedSegment.network(host: host, family).address
  }
}
