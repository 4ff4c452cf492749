import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing
import WriteAheadLog

@Suite("A node that a later recovery epoch supersedes")
struct SupersessionTests {
  private let supersession = Supersession(by: ClusterID(7, epoch: 2), at: NodeID(2))

  private func isRejected(_ trio: Trio, _ node: Int, _ tag: UInt64) -> Bool {
    trio.error(node, tag).map { $0.isSuperseded && $0.outcome == .notApplied } ?? false
  }

  @Test("a leader releases the VIP at once, and rejects even a write of the same step")
  func leader() {
    var (trio, leader, _) = Trio.led()
    let last = trio[leader].replica.core.log.last
    trio.turn(
      leader,
      [
        .superseded(supersession),
        .call(ClientCall(.put("a", "1"), timeoutMilliseconds: 99), tag: 99),
      ]
    )
    #expect(isRejected(trio, leader, 99))
    #expect(!trio[leader].replica.holdsAddress && !trio[leader].replica.core.isLeader)
    trio.pass(.seconds(3))
    #expect(trio.leader != leader && trio[leader].replica.core.log.last == last)
  }

  @Test("a follower forwards nothing, and serves only stale reads")
  func follower() {
    var (trio, leader, followers) = Trio.led()
    _ = trio.call(leader, .put("a", "1"))
    trio.pass(.milliseconds(200))
    let node = followers[0]
    trio.step(node, .superseded(supersession))
    let requests: [ClientRequest] = [
      .put("a", "2"), .get("a"), .get("a", .lease), .takeSnapshot, .transferLeadership(to: nil),
      .write(Command(.lease(.revoke(LeaseID(1)))).encoded()[...]),
    ]
    for request in requests {
      let tag = trio.call(node, request)
      #expect(isRejected(trio, node, tag), "\(request)")
    }
    let stale = trio.call(node, .get("a", .stale))
    #expect(trio.reply(node, stale)?.value == "1" && trio.stored(leader, "a") == "1")
  }

  @Test("a leader that has not seen the later epoch cannot commit or be elected with its help")
  func noHelp() {
    var (trio, leader, followers) = Trio.led()
    trio.kill(followers[0])
    trio.step(followers[1], .superseded(supersession))
    let tag = trio.call(leader, .put("a", "1"))
    trio.pass(.seconds(6))
    #expect(!trio.isWritten(leader, tag) && trio.leader == nil)
    #expect(!trio[leader].replica.holdsAddress)
  }

  @Test("it stays out after a restart, with its state, and returns when the epoch is dismissed")
  func restart() {
    var (trio, leader, _) = Trio.led()
    _ = trio.call(leader, .put("a", "1"))
    trio.pass(.milliseconds(200))
    for node in 1...3 { trio.step(node, .superseded(supersession)) }
    for node in 1...3 { trio.kill(node) }
    for node in 1...3 { trio.start(node) { $0.supersession = supersession } }
    trio.pass(.seconds(3))
    #expect(trio.leader == nil && trio.stored(1, "a") == "1")
    let rejected = trio.call(1, .put("a", "2"))
    #expect(isRejected(trio, 1, rejected))
    for node in 1...3 { trio.step(node, .superseded(nil)) }
    let next = trio.elect()
    let accepted = trio.call(next, .put("a", "3"))
    #expect(trio.isWritten(next, accepted))
  }

  @Test("its watches end, so that their clients turn to another endpoint")
  func watches() {
    var (trio, leader, _) = Trio.led()
    let call = ClientCall(.watch(WatchQuery(range: .all)), timeoutMilliseconds: 5000)
    trio.step(leader, .subscribe(call, tag: 99), .wantsNews(tag: 99))
    trio.step(leader, .wantsNews(tag: 99), .superseded(supersession))
    trio.pass(.milliseconds(20))
    guard case .end(let error)? = trio[leader].news[99]?.last else {
      Issue.record("the watch is still open")
      return
    }
    #expect(error?.isSuperseded == true)
  }

  @Test("it releases its service addresses")
  func serviceAddresses() {
    var world = ServiceWorld(seed: 1, [ServiceWorld.service(101)])
    let address = ServiceWorld.address(101)
    let isHeld = world.until(.seconds(2)) { $0.holders(address).count == 1 }
    for node in 1...3 { world.trio.step(node, .superseded(supersession)) }
    world.pass(.seconds(3))
    #expect(isHeld && world.holders(address).isEmpty)
    #expect((1...3).allSatisfy { world.trio[$0].replica.heldServiceAddresses.isEmpty })
  }
}
