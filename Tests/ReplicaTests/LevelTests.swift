import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("A cluster's level")
struct LevelTests {
  private func meet(_ trio: inout Trio, _ level: Level, except silent: Int? = nil) {
    for number in 1...3 {
      for peer in 1...3 where peer != number && peer != silent {
        trio.step(number, .peerLevel(NodeID(UInt64(peer)), level))
      }
    }
  }

  @Test("it is raised once every member runs a program that knows it")
  func raised() {
    var (trio, leader, followers) = Trio.led()
    meet(&trio, .newest)
    let tag = trio.call(followers[0], .raiseLevel(to: nil))
    #expect(trio.reply(followers[0], tag)?.body == .levelRaised(.newest))
    trio.pass(.milliseconds(100))
    for number in 1...3 { #expect(trio[number].replica.store.level == .newest) }
    #expect(trio[leader].peers?.level == .newest)
  }

  @Test("while one member's program is older, or nobody has heard of it, nothing changes")
  func refused() throws {
    var (trio, leader, followers) = Trio.led()
    meet(&trio, .newest, except: followers[1])
    let tag = trio.call(leader, .raiseLevel(to: nil))
    let error = try #require(trio.error(leader, tag))
    #expect(error.outcome == .notApplied && error.message.contains("\(followers[1])"))
    trio.step(leader, .peerLevel(NodeID(UInt64(followers[1])), .first))
    let again = trio.call(leader, .raiseLevel(to: nil))
    #expect(trio.error(leader, again) != nil)
    #expect(trio[leader].replica.store.level == .first)
  }

  @Test("a program that does not know the level stops before it applies what follows")
  func unknown() throws {
    var (trio, leader, _) = Trio.led()
    let before = trio[leader].replica.store.appliedIndex
    trio[leader].replica.state.queue.proposals.append(
      Proposal(ticket: 0, payload: .level(Level(200))))
    trio.step(leader, .timePassed)
    trio.pass(.milliseconds(50))
    #expect(trio[leader].fault == .unknownLevel(Level(200), at: before.next))
    #expect(trio[leader].replica.store.appliedIndex == before)
  }
}
