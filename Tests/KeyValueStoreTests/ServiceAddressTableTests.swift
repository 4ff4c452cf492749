import ClientProtocol
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Service addresses with groups, units and balancers")
struct ServiceAddressTableTests {
  private var store = Store()

  private func service(_ host: UInt8, group: [UInt8] = [], unit: String? = nil) throws
    -> ServiceAddress
  {
    let addresses = try ([host] + group).map { try #require(IPAddress(bytes: [10, 0, 0, $0])) }
    var service = ServiceAddress(addresses[0], name: "web", policy: .spread)
    service.options.group = Array(addresses.dropFirst())
    service.options.unit = unit.map { ManagedSystemdUnit($0, stopSeconds: 3) }
    return service
  }

  private mutating func define(_ service: ServiceAddress) -> CommandResult.Outcome {
    store.apply(.service(.define(service))).outcome
  }

  init() { store.raise(to: .newest) }

  @Test("no address or unit can belong to two definitions")
  mutating func overlaps() throws {
    #expect(define(try service(1, group: [2], unit: "a.service")) == .serviceChanged)
    for other in try [
      service(2), service(3, group: [1]), service(3, group: [2]), service(3, unit: "a.service"),
    ] {
      #expect(define(other) == .refused(.serviceConflict), "\(other)")
    }
    #expect(define(try service(3, group: [4], unit: "b.service")) == .serviceChanged)
  }

  @Test("an address may gain a unit, but neither its group nor its unit may change")
  mutating func changes() throws {
    #expect(define(try service(1, group: [2])) == .serviceChanged)
    #expect(define(try service(1, group: [2], unit: "a.service")) == .serviceChanged)
    for changed in try [
      service(1, unit: "a.service"), service(1, group: [2]), service(1, group: [2], unit: "b"),
    ] {
      #expect(define(changed) == .refused(.serviceConflict), "\(changed)")
    }
  }

  @Test("every option survives the log's encoding")
  mutating func encoding() throws {
    var service = try service(1, group: [2, 3], unit: "a.service")
    var balancer = LoadBalancerConfig(on: service.address, port: 53, isUDP: true)
    balancer.backends = ["10.0.0.7:53=0", "[fd00::7]:5353=3"].compactMap(
      LoadBalancerConfig.Backend.init)
    (balancer.prefix, balancer.check) = ("dns/", "tcp")
    service.options.balancer = balancer
    service.options.hookFailureCounts = true
    (service.options.hookTimeout, service.options.verifyInterval) = (.seconds(7), .seconds(9))
    #expect(balancer.backends.count == 2 && define(service) == .serviceChanged)
    #expect(store.services.entries[service.address]?.service == service)
  }
}
