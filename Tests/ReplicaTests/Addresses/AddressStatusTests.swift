import ClientProtocol
import Determinism
import KeyValueStore
import NetworkTypes
import RaftTypes
import Testing

@testable import Replica

@Suite("What a cluster reports about its addresses")
struct AddressStatusTests {
  private var service = ServiceAddressTestCluster.service(101)

  @Test("every node reports the same condition")
  mutating func sameCondition() {
    service.options.group = [ServiceAddressTestCluster.address(102)]
    var cluster = ServiceAddressTestCluster(seed: 1, [service])
    cluster.health[3] = ServiceHealth(.unknown, "probing")
    cluster.advance(.seconds(2))
    for node in 1...3 {
      let tag = cluster.replicas.call(node, .services(.overview))
      guard
        case .services(.overview(let overview))? = cluster.replicas.reply(node, tag)?.body
      else {
        Issue.record("node \(node) returned no overview")
        continue
      }
      #expect(overview.lines.map(\.condition) == [.init(.serving, standbys: [NodeID(2)])])
      #expect(overview.candidates.last?.health[service.address]?.state == .unknown)
      #expect(cluster.replicas[node].replica.isServing(service.options.group[0]) == (node == 1))
    }
  }

  @Test(
    "a follower's cluster status has the leader's addresses")
  func summaries() throws {
    var cluster = ServiceAddressTestCluster(seed: 1, [service])
    cluster.advance(.seconds(2))
    let statuses = try (1...3).map { node in
      let tag = cluster.replicas.call(node, .clusterStatus)
      let body = cluster.replicas.reply(node, tag)?.body
      return try #require({ if case .status(let status)? = body { status } else { nil } }())
    }
    let known = statuses.compactMap(\.addresses)
    #expect(known.count == 3)
    #expect(known.allSatisfy { $0.map(\.state) == [.serving] && $0[0].hasStandby })
  }

  @Test("by itself, a node knows only whether it holds an address")
  func localOverview() {
    var cluster = ServiceAddressTestCluster(seed: 1, [service])
    cluster.advance(.seconds(2))
    for node in 1...3 {
      let states = cluster.replicas[node].replica.localServiceOverview.summaries.map(\.state)
      #expect(states == [cluster.holders(service.address) == [node] ? .serving : .unknown])
    }
  }

  @Test(
    "a unit is taken over although a member serves no addresses")
  mutating func witness() {
    service.options.unit = ManagedSystemdUnit("db.service", stopSeconds: 3)
    var cluster = ServiceAddressTestCluster(
      seed: 1, [service], withoutAddresses: NodeID(3))
    cluster.health[2] = ServiceHealth(.failing, "2 processes left")
    cluster.health[2]?.blocksTakeover = true
    cluster.advance(.seconds(4))
    #expect(cluster.holders(service.address).isEmpty)
    cluster.health[2] = nil
    cluster.reportHealth(2, [service.address])
    cluster.advance(.milliseconds(100))
    #expect(cluster.holders(service.address) == [1])
  }

  @Test(
    "the downtime after a leader's failure is logged")
  mutating func downtime() throws {
    service.policy = .leader
    var cluster = ServiceAddressTestCluster(seed: 1, [service])
    cluster.advance(.seconds(2))
    let (old, address, start) = (
      try #require(cluster.replicas.leader), service.address, cluster.replicas.now
    )
    let moves = cluster.replicas[old % 3 + 1].replica.moves(of: address)
    cluster.kill(old, withGuard: true)
    #expect(cluster.waitUntil(.seconds(5)) { ![[], [old]].contains($0.holders(address)) })
    let outage = cluster.replicas.now.since(start)
    cluster.advance(.milliseconds(200))
    let replica = cluster.replicas[old % 3 + 1].replica
    #expect(replica.moves(of: address) == moves + 1)
    let logged = replica.store.services.entries[address]?.hold?.downtime
    let vip = replica.store.addresses.entries.last?.downtime
    #expect(abs(Int(try #require(logged).milliseconds) - Int(outage.milliseconds)) < 100)
    #expect(try #require(vip) < outage)
  }

  @Test("a leader whose VIP is blocked says so, and hands over once another node is fit")
  func blockedVIP() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for node in followers { replicas.step(node, .addressProblem("no guard")) }
    replicas.advance(.milliseconds(200))
    #expect(replicas[leader].replica.isServingVIP)
    #expect(replicas[leader].replica.ownStatus.remarks.contains { $0.contains("no standby") })
    replicas.step(leader, .addressProblem("no subnet"))
    replicas.advance(.seconds(1))
    #expect(replicas[leader].replica.holdsAddress && !replicas[leader].replica.isServingVIP)
    #expect(
      replicas[leader].replica.ownStatus.remarks.first
        == "holds the VIP, but cannot serve clients on it: no subnet")
    replicas.step(followers[1], .addressProblem(nil))
    replicas.advance(.seconds(1))
    #expect(replicas[followers[1]].replica.isServingVIP && !replicas[leader].replica.holdsAddress)
  }
}
