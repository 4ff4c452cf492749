import AddressOwnership
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing

@Suite("An unhealthy leader transfers leadership")
struct LeaderFitnessTests {
  @Test("pitfall 45: a sync that is pending for two seconds moves the leadership")
  func stalledDisk() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas[leader].storage.isStalled = true
    _ = replicas.send(leader, .put("a", "1"))
    replicas.settle()
    replicas.advance(.milliseconds(1900))
    #expect(replicas.leader == leader, "one slow sync is no reason yet")
    #expect(
      replicas[leader].replica.store.revision == Revision(2), "the followers commit meanwhile")
    replicas.advance(.milliseconds(450))
    #expect(
      replicas[leader].events.contains(
        .transfersLeadership(reason: "a disk sync has been pending for 2000 ms")))
    let next = try #require(replicas.leader)
    #expect(next != leader && replicas[next].replica.holdsAddress)
    #expect(!replicas[leader].replica.holdsAddress)
  }

  @Test("a disk that answers slowly, but answers, moves nothing")
  func slowDisk() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    for round in 0..<8 {
      replicas[leader].storage.isStalled = true
      _ = replicas.send(leader, .put("a", "\(round)"))
      replicas.settle()
      replicas.advance(.milliseconds(round.isMultiple(of: 2) ? 200 : 1200))
      replicas[leader].storage.isStalled = false
      replicas.settle()
      replicas.advance(.milliseconds(5))
    }
    #expect(replicas.leader == leader)
  }

  @Test("a full disk moves the leadership, and where all are full it stays")
  func fullDisk() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for follower in followers { replicas.step(follower, .diskFull(true)) }
    replicas.advance(.milliseconds(200))
    replicas.step(leader, .diskFull(true))
    replicas.advance(.seconds(3))
    #expect(replicas.leader == leader, "nobody is better")
    replicas.step(followers[1], .diskFull(false))
    replicas.advance(.seconds(3))
    #expect(replicas.leader == followers[1])
  }

  @Test("a leader with an invalid certificate stays until a follower has a valid one")
  func invalidCertificate() throws {
    var replicas = ReplicaTestCluster()
    let all = [1, 2, 3]
    for node in all { replicas.step(node, .certificateInvalid(true)) }
    replicas.advance(.seconds(3))
    let leader = try #require(replicas.leader)
    let term = replicas[leader].replica.state.core.term
    replicas.advance(.seconds(20))
    #expect(replicas[leader].replica.state.core.term == term)
    #expect(replicas[leader].replica.holdsAddress)
    let renewed = try #require(all.last { $0 != leader })
    replicas.step(renewed, .certificateInvalid(false))
    replicas.advance(.seconds(1))
    #expect(replicas.leader == renewed)
    replicas.step(leader, .certificateInvalid(false))
    replicas.advance(.seconds(3))
    #expect(replicas.leader == renewed)
    replicas.step(renewed, .certificateInvalid(true))
    replicas.advance(.seconds(1))
    #expect(replicas.leader == leader)
  }

  @Test(
    "if all certificates are invalid, a full leader gives way, and not to a witness",
    arguments: [0, 1])
  func allCertificatesInvalid(witness: Int) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    replicas.kill(followers[witness])
    replicas.start(followers[witness]) { $0.isWitness = true }
    replicas.step(followers[1 - witness], .certificateInvalid(true))
    replicas.advance(.seconds(1))
    let term = replicas[leader].replica.core.term
    replicas.step(leader, .certificateInvalid(true))
    replicas.advance(.seconds(5))
    #expect(replicas[leader].replica.core.term == term)
    replicas.step(leader, .diskFull(true))
    replicas.advance(.seconds(20))
    #expect(replicas.leader == followers[1 - witness])
    #expect(replicas[leader].replica.core.term == term.next)
  }

  @Test("the only node with a valid certificate keeps leading with a full disk")
  func onlyValidCertificate() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for node in followers { replicas.step(node, .certificateInvalid(true)) }
    replicas.advance(.seconds(1))
    replicas.step(leader, .diskFull(true))
    replicas.advance(.seconds(10))
    #expect(replicas.leader == leader)
  }

  @Test(
    "a leader with a stuck disk stays while the others cannot commit", arguments: [true, false])
  func noSuccessor(isFull: Bool) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    for node in [leader, followers[0]] { replicas[node].storage.isStalled = true }
    _ = replicas.send(leader, .put("a", "1"))
    replicas.settle()
    if isFull { replicas.step(leader, .diskFull(true)) }
    replicas.advance(.seconds(7))
    #expect(replicas.leader == leader && replicas[leader].replica.holdsAddress)
    #expect(!replicas[leader].replica.ownStatus.canStore)
    replicas[followers[0]].storage.isStalled = false
    replicas.advance(.seconds(1))
    #expect(replicas.leader != leader && replicas.leader != nil)
  }

  @Test("a follower whose disk hangs ends its watches", arguments: [true, false])
  func hungDisk(waitsForLeader: Bool) {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    var call = ClientCall(.watch(WatchQuery(range: .prefix([0x62]))), timeoutMilliseconds: .max)
    call.waitsForLeader = waitsForLeader
    replicas.step(followers[0], .subscribe(call, tag: 1), .requestNext(tag: 1))
    replicas.step(followers[0], .requestNext(tag: 1))
    replicas[followers[0]].storage.isStalled = true
    _ = replicas.call(leader, .put("a", "1"))
    replicas.advance(.seconds(4))
    #expect(replicas[followers[0]].replica.watchCount == 1)
    replicas.advance(.seconds(2))
    #expect(replicas[followers[0]].replica.watchCount == 0)
    #expect(replicas[followers[0]].replica.ownStatus.conditions.map(\.code) == [.diskHung])
  }

  @Test("a link that is down moves the leadership; it comes back only to a link that is up")
  func carrier() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    var (down, current): ([Int], Int) = ([], leader)
    for _ in 0..<2 {
      replicas.step(current, .address(.lost(replicas[current].replica.core.term, .carrier)))
      replicas.step(current, .addressProblem("the link is down"))
      down.append(current)
      replicas.advance(.milliseconds(200))
      current = try #require(replicas.leader)
      #expect(!down.contains(current), "a follower whose link is down is not fit")
      #expect(replicas[current].replica.holdsAddress)
    }
    replicas.step(leader, .addressProblem(nil))
    replicas.advance(.milliseconds(100))
    replicas.step(current, .addressProblem("the link is down"))
    replicas.advance(.milliseconds(200))
    #expect(replicas.leader == leader, "it is fit again as soon as its link is up")
  }

  /// The terms in which the VIP was claimed, renewed or announced.
  private static func terms(_ actions: ArraySlice<VIPHostAction>) -> [Term] {
    actions.compactMap { action in
      switch action {
      case .claim(let term, until: _), .renew(let term, until: _), .announce(let term): term
      case .probe, .release, .tickle, .drain, .resume, .checkPath: nil
      }
    }
  }

  @Test(
    "after the guard exits, the VIP is claimed again only in a later term",
    .optimized)
  func guardGone() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    // Make the followers unfit, so that the leader cannot transfer leadership.
    for follower in followers { replicas.step(follower, .diskFull(true)) }
    replicas.advance(.milliseconds(200))
    let term = replicas[leader].replica.core.term
    let claims = replicas[leader].addressActions.count
    replicas.step(leader, .address(.lost(term, .guardGone)))
    replicas.advance(.seconds(20))
    #expect(replicas.leader == leader && replicas[leader].replica.holdsAddress)
    #expect(Self.terms(replicas[leader].addressActions.dropFirst(claims)).allSatisfy { $0 > term })
  }

  @Test("a claim pending when the guard exits is retried only in a later term")
  func guardGoneDuringClaim() {
    var replicas = ReplicaTestCluster()
    replicas.grantsClaims = false
    let leader = replicas.elect()
    let term = replicas[leader].replica.core.term
    replicas.advance(.milliseconds(200))
    #expect(
      replicas[leader].addressActions.contains { if case .claim = $0 { true } else { false } })
    let claims = replicas[leader].addressActions.count
    for number in 1...3 where number != leader { replicas.step(number, .diskFull(true)) }
    replicas.advance(.milliseconds(200))
    replicas.step(
      leader, .address(.lost(term, .guardGone)), .address(.refused(term, .unavailable("gone"))))
    replicas.advance(.seconds(20))
    #expect(replicas.leader == leader && replicas[leader].replica.core.term > term)
    #expect(Self.terms(replicas[leader].addressActions.dropFirst(claims)).allSatisfy { $0 > term })
  }
}
