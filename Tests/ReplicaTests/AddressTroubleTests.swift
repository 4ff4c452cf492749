import ClientProtocol
import Determinism
import NetworkTypes
import RaftCore
import RaftTypes
import Replica
import TestTraits
import Testing
import VirtualIP

@Suite("Nobody can hold the address: one leader that serves, and says why")
struct AddressTroubleTests {
  private static let stranger = HardwareAddress(bytes: [2, 0, 0, 0, 0, 9])

  private func reasons(_ trio: Trio, _ number: Int) -> [String] {
    trio[number].events.compactMap { event in
      if case .lacksAddress(let reason) = event { reason } else { nil }
    }
  }

  private func remarks(_ trio: inout Trio, askedAt number: Int) throws -> [String] {
    let tag = trio.call(number, .clusterStatus)
    trio.pass(.milliseconds(20))
    guard case .status(let status)? = trio.reply(number, tag)?.body else {
      throw Unanswered()
    }
    return status.nodes.flatMap(\.remarks)
  }

  private struct Unanswered: Error {}

  @Test("a stranger at the address answers everybody: leadership stays where it is", .optimized)
  func stranger() throws {
    var trio = Trio()
    trio.refusal = .conflict(try #require(Self.stranger))
    let leader = trio.elect()
    let term = trio[leader].replica.core.term
    trio.pass(.seconds(30))
    #expect(trio.leader == leader && trio[leader].replica.core.term == term)
    let told = reasons(trio, leader)
    #expect(told.count == 1 && told[0].contains("02:00:00:00:00:09"), "\(told)")
    // Whoever is asked says it, and a follower asks the leader.
    for number in 1...3 {
      let found = try remarks(&trio, askedAt: number)
      #expect(found.count == 1 && found[0].contains("02:00:00:00:00:09"), "\(number): \(found)")
    }
    // It is taken as soon as the stranger is gone, and nobody complains any more.
    trio.refusal = nil
    trio.pass(.seconds(6))
    #expect(trio.leader == leader && trio[leader].replica.holdsAddress)
    #expect(try remarks(&trio, askedAt: leader).isEmpty)
  }

  @Test("a reminder comes once a minute, not at each try", .optimized)
  func reminder() throws {
    var trio = Trio()
    trio.refusal = .busy
    let leader = trio.elect()
    trio.pass(.seconds(70))
    #expect(reasons(trio, leader).count == 2)
  }

  @Test(
    "no guard runs anywhere: one leader; the first host that gets one leads and holds", .optimized)
  func noGuard() throws {
    var trio = Trio()
    trio.refusal = .unavailable("no vipguard listens")
    for number in 1...3 { trio.step(number, .addressObstacle("no vipguard listens")) }
    let leader = trio.elect()
    let term = trio[leader].replica.core.term
    trio.pass(.seconds(30))
    #expect(trio.leader == leader && trio[leader].replica.core.term == term)
    #expect(try remarks(&trio, askedAt: leader).count == 3, "each says what its host lacks")
    let able = leader % 3 + 1
    trio.refusal = nil
    trio.step(able, .addressObstacle(nil))
    trio.pass(.seconds(1))
    #expect(trio.leader == able && trio[able].replica.holdsAddress)
  }

  @Test(
    "where every claim fails for its own reason, each node is tried once, then it is quiet",
    .optimized)
  func everybodyFails() throws {
    var trio = Trio()
    trio.refusal = .unavailable("the program failed")
    trio.elect()
    trio.pass(.seconds(5))
    let leader = try #require(trio.leader)
    let term = trio[leader].replica.core.term
    #expect(term <= Term(4), "\(term)")
    trio.pass(.seconds(40))
    #expect(trio.leader == leader && trio[leader].replica.core.term == term)
    // The pauses between two rounds grow.
    trio.pass(.seconds(240))
    let last = try #require(trio.leader.map { trio[$0].replica.core.term })
    #expect(last.number <= term.number + 9, "\(last)")
  }

  @Test("a leader whose guard comes back begins a term in which it may hold the address again")
  func guardReturns() throws {
    var (trio, leader, followers) = Trio.led()
    for follower in followers { trio.step(follower, .diskFull(true)) }
    trio.pass(.milliseconds(200))
    let term = trio[leader].replica.core.term
    trio.step(leader, .addressObstacle("the guard is gone"), .address(.lost(term, .guardGone)))
    trio.pass(.seconds(3))
    #expect(trio[leader].replica.core.term == term && !trio[leader].replica.holdsAddress)
    trio.step(leader, .addressObstacle(nil))
    trio.pass(.seconds(2))
    #expect(trio.leader == leader && trio[leader].replica.holdsAddress)
    #expect(trio[leader].replica.core.term == Term(term.number + 1))
  }
}
