import BinaryCodec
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

  private mutating func redefine(_ service: ServiceAddress, ifVersion version: UInt64? = nil)
    -> CommandResult.Outcome
  {
    store.apply(.service(.redefine(service, ifVersion: version))).outcome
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

  @Test("a pinned address leaves its holder only after a confirmation")
  mutating func pins() throws {
    let original = try service(1)
    let address = original.address
    func apply(_ operation: ServiceAddressOperation) -> CommandResult.Outcome {
      store.apply(.service(operation)).outcome
    }
    func hold() throws -> AddressAssignment { try #require(store.services.entries[address]?.hold) }
    _ = apply(.define(original))
    #expect(apply(.pin(address, .pin)) == .refused(.serviceUnsettled))
    let next = ServiceAddressOperation.Assignment(
      node: NodeID(1), runID: 1, releaseDelay: .zero, reason: .free)
    _ = apply(.pass(address, over: nil, next: next))
    let number = try hold().number
    let forbidden: [ServiceAddressOperation] = [
      .revoke(address, number), .pass(address, over: number, next: nil), .remove(address),
      .removeVersion(address, original.version), .move(address, to: NodeID(2)),
      .redefine(try service(1, group: [2]), ifVersion: nil), .define(try service(1, unit: "a")),
      .pin(address, .hostIsOff(NodeID(2))),
    ]
    for change in [AddressPinChange.pin, .unpin] {
      #expect(apply(.pin(address, change)) == .serviceChanged)
      for operation in forbidden { #expect(apply(operation) == .refused(.servicePinned(node: 1))) }
    }
    // The confirmation of an earlier unpin must not end a later pin.
    let earlier = try #require(try hold().pin).index
    for change in [.pin, .unpin, AddressPinChange.end(assignment: number, earlier)] {
      _ = apply(.pin(address, change))
    }
    #expect(try hold().pin != nil)
    // Nor may a late adoption undo the operator's confirmation.
    _ = apply(.pin(address, .hostIsOff(NodeID(1))))
    _ = apply(.pin(address, .adopt(over: number, next, isForced: false)))
    #expect(try hold().pin == nil && hold().isRevoked)
  }

  @Test("a roster outlasts the option and the removal, until every host has left it")
  mutating func roster() throws {
    var optional = try service(1, group: [2])
    optional.options.isQuorumOptional = true
    let (address, hosts) = (optional.address, [NodeID(1), NodeID(2)])
    func apply(_ operation: ServiceAddressOperation) -> CommandResult.Outcome {
      store.apply(.service(operation)).outcome
    }
    func entry() throws -> ServiceAddressEntry { try #require(store.services.entries[address]) }
    _ = apply(.define(optional))
    _ = apply(.segment(address, .roster(over: .zero, hosts: hosts, retiring: [])))
    let listed = store.appliedIndex
    var next = ServiceAddressOperation.Assignment(
      node: NodeID(2), runID: 1, releaseDelay: .zero, reason: .segment)
    next.pinToken = 1 << 52
    _ = apply(.segment(address, .place(over: nil, next)))
    #expect(try entry().hold?.token == 1 << 52)
    #expect(store.services.nextToken(at: .zero, time: .zero) == 1 << 52 + 1)
    for _ in 0..<2 { _ = apply(.segment(address, .overlap(NodeID(1), 1000...5000))) }
    #expect(try entry().past.map(\.reason) == [.overlap])
    #expect(try ServiceAddressEntry(decoding: entry().encoded()[...]) == entry())
    let forbidden: [ServiceAddressOperation] = try [
      .pin(address, .pin), .redefine(service(1), ifVersion: nil),
      .redefine(service(1, group: [2], unit: "a"), ifVersion: nil),
    ]
    for operation in forbidden { #expect(apply(operation) == .refused(.serviceNeedsNoQuorum)) }
    // Proposals from before the option was turned off must not take effect after it.
    #expect(apply(.define(try service(1, group: [2]))) == .serviceChanged)
    let before = try entry()
    _ = apply(.segment(address, .place(over: before.hold?.number, next)))
    _ = apply(.segment(address, .roster(over: listed, hosts: [NodeID(3)], retiring: hosts)))
    _ = apply(.pin(address, .hostIsOff(NodeID(1))))
    #expect(try entry() == before)
    _ = apply(.segment(address, .roster(over: listed, hosts: [], retiring: hosts)))
    _ = apply(.segment(address, .roster(over: listed, hosts: [], retiring: [])))
    _ = apply(.remove(address))
    _ = apply(.pass(address, over: before.hold?.number, next: nil))
    for node in hosts {
      #expect(try entry().isLeaving)
      _ = apply(.pin(address, .hostIsOff(node)))
    }
    #expect(store.services.entries.isEmpty)
  }

  @Test("an optional quorum needs level 7")
  func optionalQuorumLevel() throws {
    var (older, optional) = (Store(), try service(1))
    older.raise(to: FeatureLevel(6))
    optional.options.isQuorumOptional = true
    #expect(older.apply(.service(.define(optional))).outcome == .refused(.malformed))
  }

  @Test("a removal of an outdated version leaves the address")
  mutating func conditionalRemoval() throws {
    let (first, second) = try (service(1), service(1, group: [2]))
    #expect(redefine(first) == .serviceChanged)
    #expect(redefine(second) == .serviceChanged)
    let outcomes = [first, second, second].map {
      store.apply(.service(.removeVersion($0.address, $0.version))).outcome
    }
    #expect(
      outcomes == [
        .refused(.addressChangedOrReleasing), .serviceChanged, .refused(.serviceNotFound),
      ])
  }

  @Test("of two changes to the same version, only the first applies")
  mutating func compareAndSwap() throws {
    let (first, second, third) = try (service(1), service(1, group: [2]), service(1, unit: "a"))
    #expect(redefine(first, ifVersion: ServiceAddress.absentVersion) == .serviceChanged)
    #expect(redefine(second, ifVersion: first.version) == .serviceChanged)
    for stale in [first.version, ServiceAddress.absentVersion] {
      #expect(redefine(third, ifVersion: stale) == .refused(.addressChangedOrReleasing))
    }
  }

  @Test("a holder's earlier group and stop timeout count until it confirms the last change")
  mutating func retirement() throws {
    var changed = try service(1, unit: "a")
    let address = changed.address
    _ = define(try service(1, group: [2], unit: "a"))
    _ = store.apply(
      .service(
        .pass(
          address, over: nil,
          next: .init(node: NodeID(1), runID: 1, releaseDelay: .zero, reason: .free))))
    #expect(redefine(changed) == .serviceChanged)
    let first = store.appliedIndex
    changed.options.unit = ManagedSystemdUnit("a", stopSeconds: 2)
    #expect(redefine(changed) == .serviceChanged)
    let last = store.appliedIndex
    _ = store.apply(.service(.confirm(address, first)))
    let entry = try #require(store.services.entries[address])
    #expect(
      try ServiceAddressEntry(decoding: entry.encoded()[...]) == entry
        && entry.stopTimeout == .seconds(3))
    #expect(define(try service(2)) == .refused(.addressChangedOrReleasing))
    _ = store.apply(.service(.confirm(address, last)))
    #expect(define(try service(2)) == .serviceChanged)
    #expect(store.services.entries[address]?.stopTimeout == .seconds(2))
  }

  @Test("several balancers need level 5, and a cluster has at most 256")
  mutating func balancerLimit() throws {
    var older = Store()
    older.raise(to: FeatureLevel(4))
    for host in UInt8(1)...17 {
      var service = try service(host)
      service.options.balancers = (1...16).map {
        .init(on: service.address, port: $0, isUDP: false)
      }
      #expect(older.apply(.service(.define(service))).outcome == .refused(.malformed))
      #expect(
        define(service) == (host < 17 ? .serviceChanged : .refused(.tooManyServices(limit: 256))))
    }
  }

  @Test("every option survives the log's encoding")
  mutating func encoding() throws {
    var service = try service(1, group: [2, 3], unit: "a.service")
    var balancer = LoadBalancerConfig(on: service.address, port: 53, isUDP: true)
    balancer.backends = ["10.0.0.7:53=0", "[fd00::7]:5353=3"].compactMap(
      LoadBalancerConfig.Backend.init)
    (balancer.prefix, balancer.check) = ("dns/", "tcp")
    service.options.balancers = [balancer]
    service.options.hookFailureCounts = true
    (service.options.hookTimeout, service.options.verifyInterval) = (.seconds(7), .seconds(9))
    #expect(balancer.backends.count == 2 && define(service) == .serviceChanged)
    #expect(store.services.entries[service.address]?.service == service)
  }
}
