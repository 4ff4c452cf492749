import AddressHosting
import AddressOwnership
import ClientProtocol
import Determinism
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@Suite("Load balancers on their host")
struct BalancerTests {
  private func backends(_ hosts: Int...) -> [LoadBalancerConfig.Backend] {
    hosts.compactMap { .init("10.0.0.\($0):80") }
  }

  /// A standby whose backends 4 and 5 have passed their checks.
  private func makeHost(isUDP: Bool = false, _ edit: (inout LoadBalancerConfig) -> Void = { _ in })
    throws -> ScriptedHost
  {
    let host = try ScriptedHost()
    var balancer = LoadBalancerConfig(on: host.entry.service.address, port: 80, isUDP: isUDP)
    (balancer.backends, balancer.check) = (backends(4, 5), "tcp")
    edit(&balancer)
    host.entry.service.options.balancers = [balancer]
    host.update()
    host.wait(.milliseconds(200))
    return host
  }

  /// The last bytes of the backends that get new connections.
  private func chosen(by host: ScriptedHost) -> Set<UInt8> {
    Set(host.rules[0].buckets.map { host.rules[0].targets[Int($0)].address.bytes[3] })
  }

  @Test("a new backend waits for its first pass, unless it has no check", arguments: ["tcp", nil])
  func newBackend(check: String?) throws {
    let host = try makeHost { $0.check = check }
    host.hold()
    host.answers = { backend, _ in backend != 6 }
    host.entry.service.options.balancers[0].backends += backends(6)
    host.update()
    #expect(chosen(by: host) == (check == nil ? [4, 5, 6] : [4, 5]))
    host.answers = { _, _ in true }
    host.wait(.seconds(4))
    #expect(chosen(by: host) == [4, 5, 6])
  }

  @Test(
    "a backend on this host needs consent only if it is registered", arguments: [4, 6] as [UInt8])
  func localBackend(own: UInt8) throws {
    let host = try makeHost { $0.prefix = "web/" }
    (host.forbiddenBackend, host.registered) = (own, [("web/a", "10.0.0.6:22")])
    host.hold()
    host.wait(.seconds(2))
    #expect(chosen(by: host) == (own == 4 ? [4, 5, 6] : [4, 5]))
    #expect(host.health?.remark.contains("10.0.0.6") == false, "every user can read the remark")
    for case .forward(let rules) in host.requests where own == 6 {
      #expect(!rules[0].activeTargets.contains { $0.port == 22 }, "not even for a moment")
    }
  }

  @Test("a probe tells the holder's fault from a backend's", arguments: [false, true])
  func probes(isDirect: Bool) throws {
    let host = try makeHost { $0.isDirect = isDirect }
    host.entry.hold = AddressAssignment(
      number: 7, node: NodeID(2), runID: 1, releaseDelay: .zero, since: LogTime(milliseconds: 0),
      reason: .free)
    host.update()
    let rule = host.rules[0]
    host.reply(.backends(rule.targets.map { .init(rule.listener, $0) }, at: host.now))
    func probe(served: [UInt8], alive: [UInt8] = [4, 5]) -> [String]? {
      (host.isServed, host.answers) = (served.contains, { backend, _ in alive.contains(backend) })
      host.perform(.probe)
      host.reply(.path(PathObservation(unanswered: [], reachesNetwork: true, hasGateway: true)))
      host.wait(.milliseconds(2500))
      return host.path?.failures.map { "\($0.kind) \($0.hasWorked)" }
    }
    #expect(probe(served: []) == ["balancer false"])
    #expect(probe(served: [4, 5]) == [])
    #expect(probe(served: []) == ["balancer true"])
    #expect(probe(served: [5]) == (isDirect ? ["directBackend true"] : []))
    #expect(probe(served: [5], alive: [5]) == [])
    #expect(probe(served: [], alive: []) == ["deadBackends true"])
  }

  @Test("a new guard gets the rules")
  func newGuard() throws {
    let host = try makeHost()
    #expect(host.health == ServiceHealth(.healthy, "2 of 2 backends active"))
    let sent = host.requests
    host.handle(.closed(try #require(host.channels[.vipguard]), reason: "gone"))
    host.wait(.milliseconds(100))
    host.reply(.ready([]))
    #expect(host.requests == sent + sent.suffix(1))
  }

  @Test("a standby hashes as the holder does, and goes on so when it takes over")
  func knownVerdicts() throws {
    let (holder, standby) = (try makeHost(), try makeHost())
    holder.answers = { backend, _ in backend == 4 }
    holder.hold()
    holder.wait(.seconds(8))
    standby.receive(.status(holder.statuses))
    #expect(
      chosen(by: standby) == [4] && standby.rules.map(\.buckets) == holder.rules.map(\.buckets))
    standby.answers = { _, _ in false }
    standby.hold(8)
    standby.wait(.milliseconds(2900))
    #expect(standby.rules.map(\.buckets) == holder.rules.map(\.buckets))
    standby.wait(.milliseconds(100))
    #expect(chosen(by: standby).isEmpty)
  }

  @Test(
    "a backend that cannot answer the source is inactive on every node", arguments: [true, false])
  func returnPath(isHolderSound: Bool) throws {
    let (holder, standby) = (try makeHost(), try makeHost())
    holder.answers = { _, source in source == nil }
    holder.conditions[.trafficPasses] = isHolderSound ? .isTrue : .isFalse
    holder.hold()
    holder.wait(.seconds(4))
    #expect(holder.health?.state == .failing && chosen(by: holder).isEmpty)
    standby.receive(.status(holder.statuses))
    // A fault of the holder's own must not keep the standby from taking over.
    #expect(standby.health?.state == (isHolderSound ? .failing : .healthy))
    holder.answers = { _, _ in true }
    holder.wait(.seconds(4))
    standby.receive(.status(holder.statuses))
    #expect(standby.health?.state == .healthy && chosen(by: standby) == [4, 5])
  }

  @Test("the fallback serves during an outage, and UDP flows leave whichever is out of use")
  func fallback() throws {
    let host = try makeHost(isUDP: true) { $0.fallback = backends(9).first }
    host.hold()
    #expect(chosen(by: host) == [4, 5] && host.rules[0].evicted == backends(9).map(\.target))
    host.answers = { _, _ in false }
    host.wait(.seconds(8))
    #expect(chosen(by: host) == [9] && host.rules[0].evicted == backends(4, 5).map(\.target))
    #expect(host.health?.state == .failing)
  }

  @Test("an outage of one port is an outage of the address")
  func severalPorts() throws {
    let host = try makeHost()
    host.entry.service.options.balancers.append(
      .init(on: host.entry.service.address, port: 443, isUDP: false))
    host.update()
    #expect(host.health?.remark == "tcp/443: 0 of 0 backends active")
    #expect(host.health?.state == .failing && host.health?.servedPorts == 1)
    #expect(host.rules.map(\.buckets.isEmpty) == [false, true])
  }

  @Test("a malformed registration is shown by its key, without its value")
  func registrations() throws {
    let host = try makeHost { $0.prefix = "b/" }
    host.registered = [("b/good", "10.0.0.6:80\n"), ("b/bad", "hunter2")]
    host.hold()
    host.wait(.seconds(2))
    let warning = try #require(host.statuses.first?.warnings.first)
    #expect(
      chosen(by: host) == [4, 5, 6] && warning.contains("b/bad") && !warning.contains("hunter2"))
  }

  @Test("counts from before a drain are not reported after it")
  func staleCounts() throws {
    let host = try makeHost()
    host.hold()
    var observation = BackendObservation(host.rules[0].listener, host.rules[0].targets[0])
    observation.traffic = BackendTraffic()
    host.reply(.backends([observation], at: host.now))
    host.wait(.seconds(1))
    #expect(host.statuses[0].backends[0].traffic != nil)
    host.entry.service.options.balancers[0].backends[0].weight = 0
    host.update()
    #expect(host.statuses[0].backends[0].traffic == nil)
  }

  @Test("a holder uses a new source only once vipguard has it, and keeps its address meanwhile")
  func newSource() throws {
    let host = try makeHost()
    host.hold()
    host.entry.service.options.source = IPAddress("10.0.0.81")
    host.update()
    host.reply(.updated(rejection: "a conflict"))
    #expect(host.health?.state == .unknown && host.rules[0].source == nil)
    host.wait(.seconds(2))
    host.reply(.updated(rejection: nil))
    #expect(host.rules[0].source == IPAddress("10.0.0.81") && chosen(by: host) == [4, 5])
    #expect(host.health?.state == .healthy && host.events.isEmpty)
  }
}
