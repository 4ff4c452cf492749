import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Long reads off the event loop")
struct BackgroundReadTests {
  /// A read of all keys at the previous revision.
  private func historicalRead(_ replicas: ReplicaTestCluster, _ number: Int) -> ClientRequest {
    let revision = Revision(replicas[number].replica.store.revision.number - 1)
    return .read(RangeQuery(range: .all, revision: revision), .linearizable)
  }

  private func values(_ reply: ClientReply?) -> [String]? {
    guard case .range(let result)? = reply?.body else { return nil }
    return result.items.map { String(decoding: $0.value, as: UTF8.self) }
  }

  @Test("a historical range read runs in the background and does not see later writes")
  func oldRange() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .put("a", "2"))
    let readIndex = replicas[leader].replica.store.appliedIndex
    let read = replicas.call(leader, historicalRead(replicas, leader))
    #expect(replicas.reply(leader, read) == nil)
    let write = replicas.call(leader, .put("a", "3"))
    #expect(replicas.isWritten(leader, write))
    let scan = try #require(replicas[leader].scans.first)
    replicas.step(leader, scan.run(at: replicas.now))
    #expect(values(replicas.reply(leader, read)) == ["1"])
    #expect(replicas.reply(leader, read)?.header.index == readIndex)
  }

  @Test("a follower also runs long reads in the background")
  func onFollowers() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .put("a", "2"))
    replicas.advance(.milliseconds(100))
    let read = replicas.call(followers[0], historicalRead(replicas, leader))
    let scan = try #require(replicas[followers[0]].scans.first)
    replicas.step(followers[0], scan.run(at: replicas.now))
    #expect(values(replicas.reply(followers[0], read)) == ["1"])
  }

  @Test("one key, a count and a short page are answered at once")
  func shortReads() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    let page = replicas.call(leader, .read(RangeQuery(range: .all), .linearizable))
    let old = RangeQuery(
      range: .key(Array("a".utf8)[...]), revision: replicas[leader].replica.store.revision)
    let key = replicas.call(leader, .read(old, .linearizable))
    #expect(values(replicas.reply(leader, page)) == ["1"])
    #expect(values(replicas.reply(leader, key)) == ["1"])
    #expect(replicas[leader].scans.isEmpty)
  }

  @Test("a read that is past its deadline is skipped and times out")
  func tooLate() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .put("a", "2"))
    let read = replicas.call(leader, historicalRead(replicas, leader), timeout: 100)
    let scan = try #require(replicas[leader].scans.first)
    #expect(scan.deadline == replicas.now + .milliseconds(100))
    replicas.step(leader, scan.run(at: scan.deadline))
    #expect(replicas.error(leader, read)?.code == .timeout)
    #expect(replicas.error(leader, read)?.outcome == .notApplied)
    #expect(replicas.error(leader, read)?.retryable == true)
  }

  @Test("a late result is discarded and frees its slot")
  func late() throws {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.scans = 1 }
    _ = replicas.call(leader, .put("a", "1"))
    _ = replicas.call(leader, .put("a", "2"))
    let read = replicas.call(leader, historicalRead(replicas, leader), timeout: 100)
    replicas.advance(.milliseconds(200))
    #expect(replicas.error(leader, read)?.code == .timeout)
    #expect(replicas.error(leader, read)?.outcome == .notApplied)
    let scan = try #require(replicas[leader].scans.first)
    let rejected = replicas.call(leader, historicalRead(replicas, leader))
    #expect(replicas.error(leader, rejected)?.code == .overloaded)
    replicas.step(leader, scan.run(at: replicas.now))
    #expect(replicas.error(leader, read)?.code == .timeout)
    _ = replicas.call(leader, historicalRead(replicas, leader))
    #expect(replicas[leader].scans.count == 2)
  }
}
