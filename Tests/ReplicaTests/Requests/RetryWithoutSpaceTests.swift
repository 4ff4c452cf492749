import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("A retry at a leader without memory or disk space")
struct RetryWithoutSpaceTests {
  private var replicas: ReplicaTestCluster
  private let leader: Int
  private let followers: [Int]

  init() {
    (replicas, leader, followers) = ReplicaTestCluster.withLeader()
  }

  private func put(_ name: String?, fingerprint: UInt64 = 1, stamp: SessionSequence? = nil)
    -> ClientRequest
  {
    let key = name.map { IdempotencyKey(name: Bytes($0.utf8), fingerprint: fingerprint) }
    return .write(Command(.put(Put(key: [1], value: [2])), stamp: stamp, key: key).encoded()[...])
  }

  private mutating func fill(disk: Bool) {
    // Otherwise the leader would hand over.
    for node in followers + [leader] {
      replicas.step(node, disk ? .diskFull(true) : .memoryLow(true))
    }
  }

  private mutating func call(_ node: Int, _ request: ClientRequest) -> ClientReply.Body? {
    let tag = replicas.call(node, request)
    replicas.advance(.milliseconds(10))
    return replicas.reply(node, tag)?.body
  }

  private mutating func outcome(_ request: ClientRequest) -> ClientError.Outcome? {
    if case .failed(let error)? = call(leader, request) { error.outcome } else { nil }
  }

  @Test("it gets the original result", arguments: [false, true], [false, true])
  mutating func applied(isDiskFull: Bool, atFollower: Bool) throws {
    let node = atFollower ? followers[0] : leader
    let open = ClientRequest.write(Command(.session(.open(timeToLive: 60_000))).encoded()[...])
    guard case .written(let opened)? = call(node, open), case .session(let id) = opened.outcome
    else { throw CancellationError() }
    let writes = [put("a"), put(nil, stamp: SessionSequence(session: id, sequence: 1))]
    let results = writes.map { call(node, $0) }
    fill(disk: isDiskFull)
    let end = replicas[leader].replica.core.log.last
    #expect(writes.map { call(node, $0) } == results)
    #expect(outcome(put("b")) == .notApplied)
    #expect(outcome(put(nil, stamp: SessionSequence(session: id, sequence: 2))) == .notApplied)
    #expect(outcome(put("a", fingerprint: 2)) == .notApplied)
    #expect(replicas[leader].replica.core.log.last == end)
  }

  @Test("its outcome is unknown while the first attempt is in the log", arguments: [false, true])
  mutating func uncommitted(isDiskFull: Bool) {
    for follower in followers { replicas[follower].storage.isStalled = true }
    #expect(call(leader, put("a")) == nil)
    fill(disk: isDiskFull)
    #expect(outcome(put("a")) == .unknown && outcome(put("b")) == .notApplied)
  }

  @Test(
    "its outcome is unknown once its session has expired", arguments: [false, true], [false, true])
  mutating func expiredSession(isDiskFull: Bool, atFollower: Bool) {
    fill(disk: isDiskFull)
    let retry = put(nil, stamp: SessionSequence(session: 9, sequence: 1))
    let response = call(atFollower ? followers[0] : leader, retry)
    guard case .failed(let error)? = response else {
      Issue.record("the response is \(String(describing: response))")
      return
    }
    #expect(error.outcome == .unknown && error.code == (isDiskFull ? .diskFull : .memoryFull))
  }

  @Test("its outcome is unknown at a leader that may have been replaced")
  mutating func deposed() {
    fill(disk: false)
    replicas.isolate(leader)
    replicas.advance(replicas[leader].replica.state.settings.consensus.minElectionTimeout)
    #expect(replicas[leader].replica.core.isLeader)
    #expect(outcome(put("a")) == .unknown)
  }
}
