import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import GuardCore

@Suite("The host's conditions")
struct ConditionTests {
  @Test("a holder follows a new MAC address, a rename and a recreated interface")
  func followsLink() throws {
    let harness = try GuardHarness(returnsReports: true)
    try harness.acquire(1, for: .seconds(20))
    _ = try harness.advance(.seconds(6))
    let hardware = try GuardFixtures.hardware(7)
    let replies = try harness.change { $0.links[0].hardware = hardware }
    #expect(replies == [.ready([.init(tier: .fence, hardware: hardware)])])
    #expect(harness.host.announcements.last?.link.hardware == hardware)
    #expect(try harness.change { $0.links[0].name = "lan" }.isEmpty && harness.isHealthy)
    _ = try harness.change {
      ($0.links[0].name, $0.links[0].index, $0.own[0].link, $0.managed) = ("eth0", 9, 9, [:])
    }
    #expect(harness.host.managed.values.first?.link == 9 && harness.isHealthy)
    #expect(harness.host.listened == [harness.host.links[0]])
  }

  @Test("a host that cannot run a balancer's mode is no standby for it", arguments: [false, true])
  func missingModule(isDirect: Bool) throws {
    let harness = try GuardHarness.service()
    var rule = try GuardFixtures.balancer()
    rule.isDirect = isDirect
    _ = try harness.open(.forward([rule]))
    _ = try harness.change { $0.directModeProblem = "no module" }
    #expect(harness.problem(.addressUsable) == (isDirect ? "no module" : ""))
    _ = try harness.change { $0.directModeProblem = nil }
    #expect(harness.problem(.addressUsable).isEmpty)
  }

  @Test("a limitation of balancers is no warning on other addresses", arguments: [false, true])
  func limitation(hasBalancer: Bool) throws {
    let harness = try GuardHarness.service(backend: hasBalancer ? "10.77.0.40" : nil)
    _ = try harness.change { $0.limitation = "may reset" }
    #expect(harness.conditions[.trafficPasses]?.reason == (hasBalancer ? "may reset" : ""))
  }

  @Test("a step of the wall clock opens the fences again, until the same deadline")
  func clockStep() throws {
    let harness = try GuardHarness.service()
    try harness.acquire(1, for: .seconds(20))
    let open = harness.host.fences
    harness.host.fences = [:]
    harness.reconciler.handle(.clockStepped)
    _ = try harness.advance(.milliseconds(1))
    #expect(!open.isEmpty && harness.host.fences == open)
  }

  @Test("an interface is found by its alternative name")
  func alternativeName() throws {
    let harness = try GuardHarness(returnsReports: true)
    _ = try harness.change {
      ($0.links[0].name, $0.links[0].index, $0.own[0].link) = ("ens1", 9, 9)
    }
    #expect(!harness.isHealthy)
    _ = try harness.change { $0.links[0].alternativeNames = ["eth0"] }
    #expect(harness.isHealthy)
  }

  @Test("the interface is chosen by prefix, then by carrier, and kept while it is valid")
  func choosesLink() throws {
    let harness = try GuardHarness.service()
    _ = try harness.change { try $0.configure("10.77.0.2/24", on: 2) }
    #expect(harness.host.listened.map(\.name) == ["eth0"])
    _ = try harness.send(.close) + harness.open(GuardFixtures.serve())
    #expect(harness.host.listened.map(\.name) == ["eth1"])
    _ = try harness.change { $0.links[1].hasCarrier = false }
    #expect(harness.problem(.addressUsable).contains("eth1 has no carrier"))
    _ = try harness.change { try $0.configure("10.77.0.3/24", on: 1) }
    #expect(harness.host.listened.map(\.name) == ["eth0"] && harness.isHealthy)
  }

  @Test(
    "an address needs a subnet in which it is not reserved",
    arguments: [("10.77.0.0", "broadcast"), ("10.77.255.255", "broadcast"), ("10.1.0.1", "no int")])
  func unplaceable(address: String, text: String) throws {
    #expect(try GuardHarness.service(address).problem(.addressUsable).contains(text))
  }

  @Test("a holder that cannot use its address releases it, and heals without an event")
  func unusable() throws {
    let faults: [(String, (FakeHostNetwork) -> Void)] = [
      ("no interface", { $0.own = [] }), ("not an Ethernet", { $0.links[0].hardware = nil }),
      ("disable_ipv6", { $0.sysctls["net/ipv6/conf/eth0/disable_ipv6"] = 1 }),
    ]
    for (text, fault) in faults {
      let harness = try GuardHarness.service("fd00::100")
      let host = harness.host
      try harness.acquire(1, for: .seconds(1))
      let saved = (host.own, host.links, host.sysctls)
      #expect(try harness.change(fault) == [.lost(Term(1), .deleted)])
      #expect(harness.problem(.addressUsable).contains(text))
      (host.own, host.links, host.sysctls) = saved
      _ = try harness.advance(HostCondition.reportInterval)
      try harness.acquire(2, for: .seconds(1))
    }
  }

  @Test("blocked traffic is reported, and a holder stays", arguments: [false, true])
  func blockedTraffic(isHolder: Bool) throws {
    let faults: [(String, (FakeHostNetwork) throws -> Void)] = [
      ("own address 10.77.0.1/16", { $0.own = [] }), ("no route", { $0.hasRoutes = false }),
      ("arp_ignore", { $0.sysctls["net/ipv4/conf/all/arp_ignore"] = 8 }),
      ("port 7379", { $0.blockedPort = 7379 }),
      (
        "arp_filter",
        {
          try $0.configure("10.77.0.2/16", on: 2)
          $0.sysctls["net/ipv4/conf/eth0/arp_filter"] = 1
        }
      ),
    ]
    for (text, fault) in faults {
      let harness = try GuardHarness(returnsReports: true)
      if isHolder { try harness.acquire(1, for: .seconds(1)) }
      #expect(try harness.change(fault).isEmpty && harness.host.isServing == isHolder)
      #expect(harness.problem(.trafficPasses).contains(text))
    }
  }

  @Test("a VIP may be outside the subnets of an interface that has an address")
  func outsideSubnets() throws {
    let harness = try GuardHarness(hello: GuardFixtures.hello(["192.0.2.1"]), returnsReports: true)
    #expect(harness.isHealthy)
    _ = try harness.change { $0.own = [] }
    #expect(harness.problem(.trafficPasses).contains("no address of its own"))
  }

  @Test(
    "a failed query is unknown, and evicts no holder",
    arguments: [FakeHostNetwork.Call.observe, .sysctl, .route, .verify, .firewall])
  func unknown(_ call: FakeHostNetwork.Call) throws {
    let harness = try GuardHarness(returnsReports: true)
    try harness.acquire(1, for: .seconds(1))
    #expect(try harness.change { $0.failingCalls = [call] }.isEmpty)
    #expect(harness.conditions.values.contains { $0.status == .unknown })
    let until = harness.host.clock + .seconds(1)
    #expect(try harness.renew(1, for: .seconds(1)) == [.renewed(Term(1), until: until)])
    #expect(try harness.change { $0.failingCalls = [] }.isEmpty && harness.isHealthy)
  }

  @Test("a foreign copy on a former holder gets the full fence; a restored one of ours is removed")
  func copies() throws {
    let (harness, address) = (try GuardHarness.service(), try GuardFixtures.ip())
    _ = try harness.change { $0.managed[address] = (1, .distantFuture) }
    #expect(harness.host.managed.isEmpty && harness.isHealthy)
    try harness.acquire(1, for: .milliseconds(100))
    _ = try harness.advance(.seconds(1))
    _ = try harness.change { try $0.configure("10.77.0.100/16", on: 1) }
    #expect(harness.host.rules[address]?.isFullFence == true)
    let rejection = AddressClaimRejection.unavailable(harness.problem(.addressUsable))
    #expect(try harness.claim(1, for: .seconds(1)) == [.refused(Term(1), rejection)])
  }

  @Test("a blocked backend is reported only if it gets new connections", arguments: [false, true])
  func blockedBackend(isActive: Bool) throws {
    let harness = try GuardHarness.service(backend: "10.77.0.40")
    let blocked = PortForwardingRule.Target(try GuardFixtures.ip("10.77.0.41"), port: 8080)
    let rule = PortForwardingRule(
      port: 80, isUDP: false, seed: 1, targets: try GuardFixtures.balancer().targets + [blocked],
      buckets: (0..<PortForwardingRule.bucketCount).map { isActive ? UInt8($0 % 2) : 0 })
    _ = try harness.open(.forward([rule]))
    _ = try harness.change { $0.blockedBackend = blocked }
    #expect(harness.isHealthy == !isActive)
  }

  @Test("a standby checks its load balancer's routes, sysctls and firewall")
  func balancer() throws {
    let harness = try GuardHarness.service(backend: "10.5.0.4")
    #expect(harness.problem(.trafficPasses).contains("no route to any backend"))
    harness.host.sysctls["net/ipv4/conf/eth1/forwarding"] = 0
    _ = try harness.change { try $0.configure("10.5.0.1/24", on: 2) }
    #expect(harness.problem(.trafficPasses).contains("IP forwarding is off on eth1"))
    #expect(harness.host.writtenSysctls.isEmpty)
    for port: UInt16 in [7379, 7379, 80] {
      harness.host.blockedPort = port
      let now = harness.host.clock
      _ = try harness.open(.forward([GuardFixtures.balancer()]))
      #expect(harness.conditions[.trafficPasses]?.observedAt == now)
      #expect(harness.isHealthy == (port != 80))
    }
  }

  @Test("a load balancer needs forwarding and a fence", arguments: [false, true])
  func balancerRequirements(hasFence: Bool) throws {
    let harness = try GuardHarness(tier: hasFence ? .fence : .lifetimeOnly(""), sendsHello: false)
    harness.host.sysctls["net/ipv4/conf/eth0/forwarding"] = hasFence ? 0 : 1
    #expect(try harness.open(.serve(GuardFixtures.hello())).isReady)
    _ = try harness.open(.forward([GuardFixtures.balancer()]))
    let reason = harness.problem(hasFence ? .trafficPasses : .addressUsable)
    #expect(reason.contains(hasFence ? "setup --balancer" : "needs the nftables fence"))
  }

  @Test("--forwarding repairs a sysctl, backs off, and heals")
  func repairsSysctls() throws {
    let harness = try GuardHarness.service(backend: "10.77.0.40", forwarding: [.v4])
    for round in 0..<20 {
      _ = try harness.change { $0.sysctls["net/ipv4/conf/eth0/forwarding"] = 0 }
      #expect(harness.isHealthy == (round < 3))
    }
    _ = try harness.advance(.seconds(4))
    #expect(harness.isHealthy && harness.host.writtenSysctls.count == 4)
  }

  @Test("--forwarding keeps advertised IPv6 routes, and touches only the versions named")
  func keepsAdvertisedRoutes() throws {
    let harness = try GuardHarness.service(forwarding: [.v6])
    let (forwarding, acceptRA) = ("net/ipv6/conf/all/forwarding", "net/ipv6/conf/eth0/accept_ra")
    let liberal = "net/netfilter/nf_conntrack_tcp_be_liberal"
    _ = try harness.change {
      $0.sysctls = [
        forwarding: 0, acceptRA: 1, liberal: 0, "net/ipv4/ip_forward": 0,
        "net/ipv6/conf/eth1/accept_ra": 0,
      ]
    }
    #expect(harness.host.writtenSysctls == ["\(acceptRA)=2", "\(forwarding)=1", "\(liberal)=1"])
  }

  @Test("conflict detection concludes nothing from probes that could not be sent")
  func failedDetection() throws {
    let harness = try GuardHarness()
    harness.host.failing = [.probed]
    #expect(try harness.send(.detect) + harness.advance(.seconds(10)) == [])
    harness.host.failing = []
    #expect(try harness.advance(.seconds(5)) == [.detected(nil)])
  }
}
