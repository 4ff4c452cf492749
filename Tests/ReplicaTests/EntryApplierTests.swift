import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Applying entries without blocking the event loop")
struct EntryApplierTests {
  private static func write(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }

  private static func transaction(_ steps: [Transaction.Step]) -> ClientRequest {
    write(.transaction(Transaction(compare: [], success: steps, failure: [])))
  }

  private let large = transaction(
    (0..<20).map { .put(Put(key: Array("k\($0)".utf8)[...], value: [49])) })
  private let read = transaction([.range(RangeQuery(range: .key([97])))])

  private func runJobs(_ replicas: inout ReplicaTestCluster, _ number: Int) {
    let scans = replicas[number].scans
    replicas[number].scans = []
    for scan in scans { replicas.step(number, scan.run(at: replicas.now)) }
    replicas.settle()
  }

  @Test("a step applies a bounded number of entries, and the next one follows at once")
  func bounded() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader { $0.limits.workPerStep = 10 }
    let before = replicas[leader].replica.store.revision.number
    let calls = (0..<100).map { number in
      ReplicaInput.call(
        ClientCall(.put("k\(number)", ""), timeoutMilliseconds: 5000), tag: 1000 + UInt64(number))
    }
    _ = replicas.stepOnce(leader, calls)
    replicas.settle()
    let applied = replicas[leader].replica.store.revision.number - before
    #expect(applied < 100 && replicas[leader].replica.lag > 0)
    let effects = replicas.step(leader, .timePassed)
    #expect(replicas[leader].replica.store.revision.number - before == applied + 10)
    #expect(effects.nextDeadline <= replicas.now + .milliseconds(1))
    replicas.advance(.milliseconds(500))
    #expect((1000..<1100).allSatisfy { replicas.isWritten(leader, $0) })
  }

  @Test("a large entry is applied on another thread, and shows all at once")
  func offloaded() {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader { $0.limits.workPerStep = 10 }
    let (first, second) = (replicas.call(leader, large), replicas.call(leader, .put("k0", "2")))
    let (stale, fresh) = (
      replicas.call(leader, .get("k0", .stale)), replicas.call(leader, .get("k19"))
    )
    replicas.advance(.seconds(3))
    #expect(replicas.leader == leader)
    #expect(replicas.reply(leader, stale) != nil && replicas.reply(leader, stale)?.value == nil)
    #expect([first, second, fresh].allSatisfy { replicas.reply(leader, $0) == nil })
    for number in 1...3 { runJobs(&replicas, number) }
    replicas.advance(.milliseconds(200))
    #expect(replicas.isWritten(leader, first) && replicas.isWritten(leader, second))
    #expect(replicas.reply(leader, fresh)?.value == "1" && replicas.stored(leader, "k0") == "2")
    let hash = replicas[leader].replica.store.stateHash
    #expect(followers.allSatisfy { replicas[$0].replica.store.stateHash == hash })
  }

  @Test("a read-only transaction adds no entry, and works on a full disk")
  func readOnly() throws {
    var (replicas, leader, followers) = ReplicaTestCluster.withLeader()
    _ = replicas.call(leader, .put("a", "1"))
    let last = replicas[leader].replica.core.log.last
    // Fill the followers' disks first, or the leader would transfer leadership to one of them.
    for number in followers { replicas.step(number, .diskFull(true)) }
    replicas.advance(.milliseconds(500))
    replicas.step(leader, .diskFull(true))
    for number in [leader, followers[0]] {
      let tag = replicas.call(number, read)
      replicas.advance(.milliseconds(100))
      guard case .written(let result)? = replicas.reply(number, tag)?.body,
        case .transaction(let done) = result.outcome, case .range(let page)? = done.steps.first
      else { throw try #require(replicas.error(number, tag)) }
      #expect(page.items.map(\.value) == [[49]])
    }
    #expect(replicas[leader].replica.core.log.last == last)
  }

  @Test("an isolated leader fails a read-only transaction as not applied")
  func linearizable() {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader()
    replicas.isolate(leader)
    let tag = replicas.call(leader, read)
    replicas.advance(.seconds(6))
    #expect(replicas.error(leader, tag)?.outcome == .notApplied)
  }
}
