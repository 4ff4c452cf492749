import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import RaftTypes
import Testing

@testable import Replica

@Suite("Pinned service addresses")
struct AddressPinTests {
  private let address = ServiceAddressTestCluster.address(101)
  private var cluster = ServiceAddressTestCluster(seed: 1, [ServiceAddressTestCluster.service(101)])
  private let holder: Int
  private let others: [Int]

  init() throws {
    cluster.advance(.seconds(1))
    let holder = try #require(cluster.holders(address).first)
    (self.holder, others) = (holder, (1...3).filter { $0 != holder })
  }

  private var holderID: NodeID { NodeID(UInt64(holder)) }
  private var holders: [Int] { cluster.holders(address) }
  private var line: ServiceAddressOverview.AddressStatus? {
    cluster.replicas.leader.flatMap { cluster.replicas[$0].replica.serviceOverview?.lines.first }
  }

  private mutating func change(_ change: AddressPinChange) {
    cluster.change(.pin(address, change))
    cluster.advance(.seconds(1))
  }

  private mutating func expectHolders(
    _ expected: [Int], for seconds: UInt64, at location: SourceLocation = #_sourceLocation
  ) {
    let hasChanged = cluster.waitUntil(.seconds(seconds)) { [address] in
      $0.holders(address) != expected
    }
    #expect(!hasChanged, "\(holders)", sourceLocation: location)
  }

  /// - Returns: the error message, or "done".
  private mutating func force(
    on node: Int, _ isPinned: Bool = true, as user: String? = nil, name: String = "web"
  ) -> String {
    let call = ClientCall(
      .services(.forcePin(name, isPinned)), timeoutMilliseconds: 400,
      caller: user.map { .user($0, password: 0) })
    cluster.replicas.step(node, .call(call, tag: 999))
    cluster.advance(.milliseconds(500))
    let isDone = cluster.replicas.reply(node, 999)?.body == .services(.forced(address))
    return isDone ? "done" : cluster.replicas.error(node, 999)?.message ?? "no reply"
  }

  /// Leaves a former standby running alone after a crash.
  private mutating func restartAlone() -> Int {
    for node in 1...3 { cluster.powerOff(node) }
    cluster.start(others[0])
    return others[0]
  }

  @Test("a forced pin of an unknown name lists the addresses, since nothing else can")
  mutating func unknownName() {
    let node = restartAlone()
    #expect(force(on: node, name: "wbe").hasSuffix("this node knows \(address) (web)"))
  }

  @Test("a pin outlives all nodes, and unpinning restores the lease without a gap")
  mutating func outage() {
    change(.pin)
    #expect(line?.pin == .pinned && line?.mayFail == 0)
    #expect(line?.condition.problem.hasSuffix("does not fail over") == true)
    for node in 1...3 { cluster.kill(node) }
    for node in others { cluster.start(node) }
    expectHolders([holder], for: 7)
    change(.unpin)
    #expect(line?.pin == .unpinning)
    cluster.start(holder)
    expectHolders([holder], for: 3)
    #expect(line?.pin == nil && line?.condition.state == .serving)
    cluster.replicas.isolate(holder)
    cluster.advance(.seconds(4))
    #expect(holders.count == 1 && holders != [holder] && cluster.conflicts.isEmpty)
  }

  @Test("neither a failing check, a drain nor the removal of its node moves it")
  mutating func stays() {
    change(.pin)
    cluster.health[holder] = ServiceHealth(.failing, "down")
    cluster.reportHealth(holder, [address])
    cluster.change(.drain(holderID, true))
    expectHolders([holder], for: 3)
    #expect(line?.condition.state == .down)
    let moved = MemberEndpoints(id: holderID, peerAddress: "new:1", clientAddress: "new:2")
    for request in [MembershipChange.remove(holderID), .move([moved])] {
      let tag = cluster.replicas.call(others[0], .changeMembership(request))
      #expect(cluster.replicas.error(others[0], tag)?.message.contains("is pinned") == true)
    }
    change(.unpin)
    #expect(holders.count == 1 && holders != [holder])
  }

  @Test("a rebooted holder takes it again only with a quorum")
  mutating func reboot() {
    change(.pin)
    for node in 1...3 { cluster.powerOff(node) }
    cluster.start(holder)
    expectHolders([], for: 2)
    for node in others { cluster.start(node) }
    cluster.advance(.seconds(4))
    #expect(holders == [holder] && line?.pin == .pinned)
  }

  @Test("the operator's confirmation replaces that of a lost holder")
  mutating func lostHolder() {
    change(.pin)
    cluster.powerOff(holder)
    expectHolders([], for: 4)
    change(.hostIsOff(holderID))
    #expect(holders.count == 1 && line?.pin == nil)
  }

  @Test(
    "a forced pin is adopted although its report is late, and ends with a reboot",
    arguments: [false, true])
  mutating func adoption(wasPinnedElsewhere: Bool) {
    if wasPinnedElsewhere { change(.pin) }
    #expect(force(on: others[0]).contains("has a quorum"))
    let survivor = restartAlone()
    #expect(cluster.replicas[survivor].replica.store.services.entries.isEmpty)
    #expect(force(on: survivor) == "done")
    cluster.replicas.isolate(survivor)
    for node in 1...3 { cluster.start(node) }
    expectHolders([survivor], for: 4)
    cluster.replicas.heal()
    expectHolders([survivor], for: 3)
    #expect(line?.pin == .pinned && line?.entry.hold?.pin?.isForced == true)
    cluster.powerOff(survivor)
    cluster.start(survivor)
    cluster.advance(.seconds(4))
    #expect(line?.pin == nil && holders.count == 1 && cluster.conflicts.isEmpty)
  }

  @Test("a forced pin's token exceeds that of an assignment that its node has missed")
  mutating func forcedToken() throws {
    cluster.powerOff(others[0])
    cluster.advance(.seconds(2))
    cluster.change(.move(address, to: NodeID(UInt64(others[1]))))
    cluster.advance(.seconds(2))
    let before = try #require(line?.entry.hold?.token)
    try #require(holders == [others[1]])
    let survivor = restartAlone()
    // Only this host's clock is ahead, so the next token must follow from the pin's.
    cluster.replicas.wallClockOffset += 50_000
    #expect(force(on: survivor) == "done")
    cluster.replicas.wallClockOffset -= 50_000
    let forced = try #require(cluster.forcedToken(survivor, address))
    for node in 1...3 where node != survivor { cluster.start(node) }
    cluster.advance(.seconds(6))
    #expect(before < forced && forced < line?.entry.hold?.token ?? 0 && holders == [survivor])
  }

  @Test("below level 7, a forced pin's token is its log index")
  mutating func forcedTokenAtLevelSix() {
    cluster = ServiceAddressTestCluster(
      seed: 1, [ServiceAddressTestCluster.service(101)], level: FeatureLevel(6))
    cluster.advance(.seconds(1))
    let survivor = restartAlone()
    #expect(force(on: survivor) == "done" && cluster.forcedToken(survivor, address) == nil)
  }

  @Test("a forced pin yields to a live holder, and warns")
  mutating func rejection() {
    cluster.replicas.isolate(others[0])
    cluster.advance(.seconds(2))
    #expect(force(on: others[0]) == "done")
    #expect(holders.count == 2)
    cluster.replicas.heal()
    cluster.advance(.seconds(1))
    expectHolders([holder], for: 1)
    #expect(cluster.replicas[others[0]].replica.rejectedPins == [address])
  }

  @Test("a forced pin fails while another host responds, and can be released without a quorum")
  mutating func probe() {
    change(.pin)
    for node in [holder, others[1]] { cluster.kill(node) }
    cluster.advance(.seconds(2))
    #expect(force(on: others[0]).hasSuffix("in use"))
    cluster.powerOff(holder)
    #expect(force(on: others[0]) == "done")
    #expect(force(on: others[0], false) == "done")
    #expect(holders.isEmpty)
  }

  @Test(
    "a forced pin takes an address that the unapplied log has moved into its group",
    arguments: [false, true])
  mutating func movedAddress(isFormerGroupRemoved: Bool) throws {
    let moved = ServiceAddressTestCluster.address(113)
    var former = ServiceAddress(ServiceAddressTestCluster.address(102), name: "db", policy: .spread)
    var service = ServiceAddressTestCluster.service(101)
    (former.options.group, service.options.group) = ([moved], [moved])
    cluster.change(.define(former))
    _ = cluster.replicas.call(try #require(cluster.replicas.leader), .takeSnapshot)
    cluster.advance(.seconds(1))
    former.options.group = []
    cluster.change(
      isFormerGroupRemoved ? .remove(former.address) : .redefine(former, ifVersion: nil))
    cluster.advance(.seconds(2))
    cluster.change(.redefine(service, ifVersion: nil))
    cluster.advance(.seconds(1))
    let survivor = restartAlone()
    let applied = cluster.replicas[survivor].replica.store.services.entries[former.address]
    try #require(applied?.service.options.group == [moved])
    _ = cluster.replicas.call(survivor, .services(.forcePin("web", true)))
    cluster.replicas.advance(.milliseconds(100))
    let hosted = try #require(cluster.replicas[survivor].serviceTable)
    #expect(hosted == (isFormerGroupRemoved ? [service] : [service, former]))
  }

  @Test("after a forced pin, readiness follows the group in the unapplied log")
  mutating func readinessOfGroup() throws {
    let (left, joined) = (
      ServiceAddressTestCluster.address(112), ServiceAddressTestCluster.address(113)
    )
    var service = ServiceAddressTestCluster.service(101)
    service.options.group = [left]
    cluster.change(.redefine(service, ifVersion: nil))
    cluster.advance(.seconds(2))
    _ = cluster.replicas.call(try #require(cluster.replicas.leader), .takeSnapshot)
    cluster.advance(.seconds(1))
    service.options.group = [joined]
    cluster.change(.redefine(service, ifVersion: nil))
    cluster.advance(.seconds(2))
    let survivor = restartAlone()
    let applied = cluster.replicas[survivor].replica.store.services.entries[address]
    try #require(applied?.service.options.group == [left])
    #expect(force(on: survivor) == "done")
    #expect(cluster.replicas[survivor].replica.servedServiceAddresses == [address, joined])
  }

  @Test("a forced pin needs root, even if only the unapplied log enables authentication")
  mutating func permissions() {
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    let changes: [AuthChange] = [
      .addUser("root", password: record), .grant(role: "root", to: "root"),
      .addUser("app", password: nil), .enable,
    ]
    _ = cluster.replicas.call(1, .write(Command(.auth(changes)).encoded()[...]))
    cluster.advance(.milliseconds(200))
    #expect(cluster.replicas[1].replica.store.requiresAuthentication)
    let survivor = restartAlone()
    #expect(force(on: survivor) == ClientError(.notSignedIn).message)
    #expect(force(on: survivor, as: "app") == ClientError(.forbidden(.everything)).message)
    #expect(force(on: survivor, as: "root") == "done")
  }
}
