import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("A restarted node never goes back in time")
struct RestartTests {
  private var trio: Trio
  private let leader: Int
  private let node: Int

  init() {
    let followers: [Int]
    (trio, leader, followers) = Trio.led()
    node = followers[0]
    _ = trio.call(leader, .put("key", "value"))
    trio.pass(.milliseconds(100))
  }

  private mutating func staleRead(for span: TimeSpan = .milliseconds(100)) -> ClientReply? {
    let tag = trio.call(node, .get("key", .stale))
    trio.pass(span)
    return trio.reply(node, tag)
  }

  private mutating func staleReadError() -> ClientError? {
    if case .failed(let error)? = staleRead(for: .seconds(3))?.body { error } else { nil }
  }

  @Test("after a clean stop it serves its full state, even alone")
  mutating func cleanStop() {
    trio.stop(node)
    trio.isolate(node)
    trio.start(node)
    #expect(staleRead()?.value == "value")
    #expect(!trio[node].replica.isRewound)
  }

  @Test("after a clean stop a stale read waits while the log is being applied")
  mutating func longLog() {
    for number in 0..<50 { _ = trio.call(leader, .put("key", "\(number)")) }
    trio.pass(.milliseconds(100))
    trio.stop(node)
    trio.isolate(node)
    trio.start(node) { $0.limits.workAtOnce = 3 }
    #expect(trio[node].replica.isRewound)
    #expect(staleRead(for: .seconds(1))?.value == "49")
  }

  @Test("after a crash it rejects stale reads until a leader has confirmed its state")
  mutating func crash() {
    trio.kill(node)
    trio.isolate(node)
    trio.start(node)
    let error = staleReadError()
    #expect(error?.code == .noQuorum && error?.retryable == true)
    #expect(error?.message.contains("no record of a clean stop") == true)
    #expect(trio[node].replica.isRewound)
    let waiting = trio.call(node, .get("key", .stale))
    trio.heal()
    trio.pass(.milliseconds(500))
    #expect(trio.reply(node, waiting)?.value == "value")
    trio.isolate(node)
    #expect(staleRead()?.value == "value")
  }

  @Test("it asks the leader by itself, so it becomes ready without a client")
  mutating func unprompted() {
    trio.kill(node)
    trio.start(node)
    trio.pass(.milliseconds(500))
    #expect(!trio[node].replica.isRewound && trio.stored(node, "key") == "value")
  }

  @Test("what it had applied but not yet synced counts too")
  mutating func appliedBeforeDurable() {
    trio[node].storage.isHeld = true
    _ = trio.call(leader, .put("key", "newer"))
    _ = trio.call(leader, .put("other", "carries the commit index"))
    #expect(staleRead()?.value == "newer")
    trio.kill(node)
    trio.start(node)
    #expect(staleRead(for: .seconds(1))?.value == "newer")
  }

  @Test("a clean stop does not make up for an earlier crash")
  mutating func crashThenStop() {
    trio.kill(node)
    trio.isolate(node)
    trio.start(node)
    trio.stop(node)
    trio.start(node)
    #expect(staleReadError()?.code == .noQuorum)
  }

  @Test("the record of a clean stop is ignored once an earlier release has added to the log")
  mutating func rolledBack() throws {
    trio.stop(node)
    let record = try #require(trio[node].shutdown)
    trio.start(node)
    _ = trio.call(leader, .put("key", "newer"))
    trio.pass(.milliseconds(500))
    trio.kill(node)
    trio.isolate(node)
    trio[node].shutdown = record
    trio.start(node)
    #expect(staleReadError()?.code == .noQuorum)
  }
}
