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
  private var replicas: ReplicaTestCluster
  private let leader: Int
  private let node: Int

  init() {
    let followers: [Int]
    (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    node = followers[0]
    _ = replicas.call(leader, .put("key", "value"))
    replicas.advance(.milliseconds(100))
  }

  private mutating func staleRead(for span: TimeSpan = .milliseconds(100)) -> ClientReply? {
    let tag = replicas.call(node, .get("key", .stale))
    replicas.advance(span)
    return replicas.reply(node, tag)
  }

  private mutating func staleReadError() -> ClientError? {
    if case .failed(let error)? = staleRead(for: .seconds(3))?.body { error } else { nil }
  }

  @Test("after a clean stop it serves its full state, even alone")
  mutating func cleanStop() {
    replicas.stop(node)
    replicas.isolate(node)
    replicas.start(node)
    #expect(staleRead()?.value == "value")
    #expect(!replicas[node].replica.isReplayingLog)
  }

  @Test("after a clean stop a stale read waits while the log is being applied")
  mutating func longLog() {
    for number in 0..<50 { _ = replicas.call(leader, .put("key", "\(number)")) }
    replicas.advance(.milliseconds(100))
    replicas.stop(node)
    replicas.isolate(node)
    replicas.start(node) { $0.limits.workPerStep = 3 }
    #expect(replicas[node].replica.isReplayingLog)
    #expect(staleRead(for: .seconds(1))?.value == "49")
  }

  @Test("after a crash it rejects stale reads until a leader has confirmed its state")
  mutating func crash() {
    replicas.kill(node)
    replicas.isolate(node)
    replicas.start(node)
    let error = staleReadError()
    #expect(error?.code == .noQuorum && error?.retryable == true)
    #expect(error?.message.contains("no record of a clean stop") == true)
    #expect(replicas[node].replica.isReplayingLog)
    let waiting = replicas.call(node, .get("key", .stale))
    replicas.heal()
    replicas.advance(.milliseconds(500))
    #expect(replicas.reply(node, waiting)?.value == "value")
    replicas.isolate(node)
    #expect(staleRead()?.value == "value")
  }

  @Test("it asks the leader by itself, so it becomes ready without a client")
  mutating func unprompted() {
    replicas.kill(node)
    replicas.start(node)
    replicas.advance(.milliseconds(500))
    #expect(!replicas[node].replica.isReplayingLog && replicas.stored(node, "key") == "value")
  }

  @Test("what it had applied but not yet synced counts too")
  mutating func appliedBeforeDurable() {
    replicas[node].storage.isStalled = true
    _ = replicas.call(leader, .put("key", "newer"))
    _ = replicas.call(leader, .put("other", "carries the commit index"))
    #expect(staleRead()?.value == "newer")
    replicas.kill(node)
    replicas.start(node)
    #expect(staleRead(for: .seconds(1))?.value == "newer")
  }

  @Test("a clean stop does not make up for an earlier crash")
  mutating func crashThenStop() {
    replicas.kill(node)
    replicas.isolate(node)
    replicas.start(node)
    replicas.stop(node)
    replicas.start(node)
    #expect(staleReadError()?.code == .noQuorum)
  }

  @Test("the record of a clean stop is ignored once an earlier release has added to the log")
  mutating func rolledBack() throws {
    replicas.stop(node)
    let record = try #require(replicas[node].shutdown)
    replicas.start(node)
    _ = replicas.call(leader, .put("key", "newer"))
    replicas.advance(.milliseconds(500))
    replicas.kill(node)
    replicas.isolate(node)
    replicas[node].shutdown = record
    replicas.start(node)
    #expect(staleReadError()?.code == .noQuorum)
  }
}
