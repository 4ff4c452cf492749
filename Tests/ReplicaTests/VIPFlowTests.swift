import AddressOwnership
import Determinism
import NetworkTypes
import PeerProtocol
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Connections through the virtual IP")
struct VIPFlowTests {
  private static let address = IPAddress("10.77.0.100") ?? .unspecified(.v4)
  private static let client = IPAddress("10.77.0.200") ?? .unspecified(.v4)

  /// A connection to the VIP from the given client port.
  private func flow(_ port: Int) -> Flow {
    Flow(
      local: Self.address, localPort: 7379, remote: Self.client, remotePort: UInt16(port))
  }

  private func flows(_ ports: Range<Int>) -> [Flow] { ports.map(flow) }

  /// The batches of connections for which a node sent tickle ACKs.
  private func tickled(_ replicas: ReplicaTestCluster, _ number: Int) -> [[Flow]] {
    replicas[number].addressActions.compactMap { action in
      if case .tickle(let flows) = action { flows } else { nil }
    }
  }

  private func updates(_ replicas: ReplicaTestCluster, since start: Int, to peer: Int)
    -> [VIPConnectionUpdate]
  {
    replicas.sent[start...].compactMap { _, outbound in
      guard case .flows(let update) = outbound.frame, outbound.to == NodeID(UInt64(peer)) else {
        return nil
      }
      return update
    }
  }

  @Test("a new VIP holder sends tickle ACKs to the previous holder's clients three times")
  func successorTickles() throws {
    var (replicas, holder, _) = ReplicaTestCluster.withLeader()
    replicas.step(holder, .flows(opened: flows(1000..<1010), closed: []))
    replicas.step(holder, .flows(opened: [flow(2000)], closed: flows(1000..<1005)))
    replicas.advance(.milliseconds(100))
    replicas.kill(holder)
    let successor = replicas.elect()
    replicas.advance(.seconds(2))
    let expected = flows(1005..<1010) + [flow(2000)]
    #expect(tickled(replicas, successor) == [expected, expected, expected])
    let order = replicas[successor].addressActions.compactMap { action in
      switch action {
      case .claim: "claim"
      case .tickle: "tickle"
      case .checkPath: "check"
      case .release: "release"
      case .probe, .renew, .announce, .drain, .resume: nil as String?
      }
    }
    #expect(order == ["claim", "tickle", "tickle", "tickle"])
    let third = try #require([1, 2, 3].first { $0 != holder && $0 != successor })
    #expect(tickled(replicas, third).isEmpty, "it does not hold the address")
  }

  @Test("changes are batched per heartbeat interval, omitting short-lived connections")
  func batches() {
    var (replicas, holder, followers) = ReplicaTestCluster.withLeader()
    replicas.step(holder, .flows(opened: [flow(1)], closed: []))
    let start = replicas.sent.count
    for port in 10..<30 {
      replicas.step(holder, .flows(opened: [flow(port)], closed: []))
      if port % 2 == 0 { replicas.step(holder, .flows(opened: [], closed: [flow(port)])) }
    }
    replicas.advance(.milliseconds(200))
    let sent = updates(replicas, since: start, to: followers[0])
    #expect(sent.map(\.isFullUpdate) == [false])
    #expect(sent.first?.opened == stride(from: 11, to: 30, by: 2).map(flow))
    #expect(sent.first?.closed == [])
  }

  @Test("the next full update repairs a lost one")
  func lostUpdate() {
    var (replicas, holder, _) = ReplicaTestCluster.withLeader()
    replicas.step(holder, .flows(opened: [flow(1)], closed: []))
    replicas.stepOnce(holder, [.flows(opened: [flow(2)], closed: [flow(1)])])
    replicas.now = replicas.now + .milliseconds(60)
    replicas.stepOnce(holder, [.timePassed])
    replicas.settle { if case .flows = $0 { true } else { false } }
    replicas.advance(.milliseconds(2100))
    replicas.kill(holder)
    let successor = replicas.elect()
    replicas.advance(.milliseconds(500))
    #expect(tickled(replicas, successor).first == [flow(2)])
  }

  @Test("a reconnected peer gets a full update; unchanged flows are not resent otherwise")
  func reconnection() {
    var (replicas, holder, followers) = ReplicaTestCluster.withLeader()
    replicas.step(holder, .flows(opened: flows(1..<4), closed: []))
    replicas.advance(.milliseconds(2500))
    let start = replicas.sent.count
    replicas.advance(.seconds(10))
    #expect(updates(replicas, since: start, to: followers[0]).isEmpty)
    replicas.step(holder, .peerDisk(NodeID(UInt64(followers[0])), DiskIncarnation(1)))
    replicas.advance(.milliseconds(60))
    let sent = updates(replicas, since: start, to: followers[0])
    #expect(sent.map(\.isFullUpdate) == [true])
    #expect(sent.first?.opened == flows(1..<4))
  }

  @Test("the connections of a later term replace those of an earlier one")
  func laterTerm() throws {
    var (replicas, first, _) = ReplicaTestCluster.withLeader()
    replicas.step(first, .flows(opened: flows(1..<100), closed: []))
    replicas.advance(.milliseconds(100))
    replicas.kill(first)
    let second = replicas.elect()
    replicas.advance(.milliseconds(500))
    replicas.step(second, .flows(opened: [flow(500)], closed: []))
    replicas.start(first)
    replicas.advance(.milliseconds(200))
    replicas.kill(second)
    let third = replicas.elect()
    replicas.advance(.milliseconds(500))
    // The restarted node gets the flows only from the full update that is sent on reconnection.
    #expect(tickled(replicas, third).allSatisfy { $0 == [flow(500)] })
    if third != first { #expect(tickled(replicas, third).first == [flow(500)]) }
  }

  @Test(
    "a node that reclaims the VIP tickles the clients that it lost", arguments: [true, false])
  func ownFlows(closesFirst: Bool) {
    var (replicas, holder, followers) = ReplicaTestCluster.withLeader()
    replicas.step(holder, .flows(opened: flows(1..<100), closed: []))
    replicas.advance(.milliseconds(100))
    let term = replicas[holder].replica.core.term
    let closes = ReplicaInput.flows(opened: [], closed: flows(1..<100))
    if closesFirst { replicas.step(holder, closes) }
    replicas.step(holder, .address(.lost(term, .deleted)))
    if !closesFirst { replicas.step(holder, closes) }
    replicas.advance(.milliseconds(500))
    #expect(replicas[holder].replica.holdsAddress)
    #expect(tickled(replicas, holder).first == flows(1..<100))
    // The old connections ended when the VIP was lost, so they are no longer published.
    let start = replicas.sent.count
    replicas.step(holder, .flows(opened: [flow(7)], closed: []))
    #expect(updates(replicas, since: start, to: followers[0]).map(\.opened) == [[flow(7)]])
    replicas.advance(.milliseconds(100))
    replicas.kill(holder)
    let successor = replicas.elect()
    replicas.advance(.milliseconds(500))
    #expect(tickled(replicas, successor).first == [flow(7)])
  }

  @Test("a connection that precedes the claim's confirmation is published")
  func earlyFlow() {
    var (replicas, holder, followers) = ReplicaTestCluster.withLeader()
    let term = replicas[holder].replica.core.term
    replicas.grantsClaims = false
    replicas.step(holder, .address(.lost(term, .deleted)))
    replicas.advance(.milliseconds(50))
    let start = replicas.sent.count
    replicas.step(holder, .flows(opened: [flow(7)], closed: []))
    replicas.step(holder, .address(.claimed(term)))
    #expect(updates(replicas, since: start, to: followers[0]).map(\.opened) == [[flow(7)]])
  }

  @Test("late, duplicate and earlier-term updates are ignored")
  func staleUpdates() {
    var (replicas, holder, followers) = ReplicaTestCluster.withLeader()
    let from = NodeID(UInt64(holder))
    func sendUpdate(_ term: UInt64, _ sequence: UInt64, _ isWhole: Bool, _ port: Int) {
      let update = VIPConnectionUpdate(
        term: Term(term), sequence: sequence, isFullUpdate: isWhole, opened: [flow(port)])
      for number in followers { replicas.step(number, .frame(.flows(update), from: from)) }
    }
    let term = replicas[holder].replica.core.term.number
    sendUpdate(term, 5, true, 1)
    sendUpdate(term, 6, false, 2)
    sendUpdate(term, 4, true, 3)
    sendUpdate(term, 6, true, 4)
    sendUpdate(term - 1, 9, true, 5)
    replicas.kill(holder)
    let successor = replicas.elect()
    replicas.advance(.milliseconds(500))
    #expect(tickled(replicas, successor).first == [flow(1), flow(2)])
  }

  @Test("stored flows are bounded, and tickled in message-sized chunks")
  func bounds() {
    var (replicas, holder, _) = ReplicaTestCluster.withLeader()
    let kept = PeerProtocol.Limits.maxTrackedFlows
    let chunkSize = PeerProtocol.Limits.flows
    replicas.step(holder, .flows(opened: flows(1..<kept + 1000), closed: []))
    replicas.advance(.milliseconds(100))
    replicas.kill(holder)
    let successor = replicas.elect()
    replicas.advance(.milliseconds(500))
    let chunks = tickled(replicas, successor).prefix(kept / chunkSize)
    #expect(chunks.map(\.count) == [Int](repeating: chunkSize, count: kept / chunkSize))
    #expect(chunks.flatMap { $0 } == flows(1..<kept + 1))
  }

  @Test("losing the VIP stops the tickle ACKs")
  func lossStopsTickles() {
    var (replicas, holder, _) = ReplicaTestCluster.withLeader()
    replicas.step(holder, .flows(opened: [flow(1)], closed: []))
    replicas.advance(.milliseconds(100))
    replicas.kill(holder)
    let successor = replicas.elect()
    replicas.advance(.milliseconds(100))
    let tickleCount = tickled(replicas, successor).count
    #expect(tickleCount == 2)
    let term = replicas[successor].replica.core.term
    replicas.step(successor, .address(.lost(term, .deleted)))
    replicas.advance(.seconds(2))
    #expect(replicas[successor].replica.holdsAddress)
    #expect(tickled(replicas, successor).count == tickleCount)
  }

  @Test("a node without the VIP publishes no flows")
  func followersAreSilent() {
    var (replicas, holder, followers) = ReplicaTestCluster.withLeader()
    let start = replicas.sent.count
    replicas.step(followers[0], .flows(opened: flows(1..<9), closed: []))
    replicas.advance(.milliseconds(200))
    #expect(updates(replicas, since: start, to: holder).isEmpty)
  }
}
