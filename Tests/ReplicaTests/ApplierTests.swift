import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Replica
import Testing

@Suite("Applying entries without blocking the event loop")
struct ApplierTests {
  private static func write(_ operation: Command.Operation) -> ClientRequest {
    .write(Command(operation).encoded()[...])
  }

  private static func transaction(_ steps: [Transaction.Step]) -> ClientRequest {
    write(.transaction(Transaction(compare: [], success: steps, failure: [])))
  }

  private let large = transaction(
    (0..<20).map { .put(Put(key: Array("k\($0)".utf8)[...], value: [49])) })
  private let read = transaction([.range(RangeQuery(range: .key([97])))])

  private func runJobs(_ trio: inout Trio, _ number: Int) {
    let scans = trio[number].scans
    trio[number].scans = []
    for scan in scans { trio.step(number, scan.carryOut(at: trio.now)) }
    trio.settle()
  }

  @Test("a step applies a bounded number of entries, and the next one follows at once")
  func bounded() {
    var (trio, leader, _) = Trio.led { $0.limits.workAtOnce = 10 }
    let before = trio[leader].replica.store.revision.number
    let calls = (0..<100).map { number in
      ReplicaInput.call(
        ClientCall(.put("k\(number)", ""), timeoutMilliseconds: 5000), tag: 1000 + UInt64(number))
    }
    _ = trio.turn(leader, calls)
    trio.settle()
    let applied = trio[leader].replica.store.revision.number - before
    #expect(applied < 100 && trio[leader].replica.lag > 0)
    let effects = trio.step(leader, .timePassed)
    #expect(trio[leader].replica.store.revision.number - before == applied + 10)
    #expect(effects.nextDeadline <= trio.now + .milliseconds(1))
    trio.pass(.milliseconds(500))
    #expect((1000..<1100).allSatisfy { trio.isWritten(leader, $0) })
  }

  @Test("a large entry is applied on another thread, and shows all at once")
  func offloaded() {
    var (trio, leader, followers) = Trio.led { $0.limits.workAtOnce = 10 }
    let (first, second) = (trio.call(leader, large), trio.call(leader, .put("k0", "2")))
    let (stale, fresh) = (trio.call(leader, .get("k0", .stale)), trio.call(leader, .get("k19")))
    trio.pass(.seconds(3))
    #expect(trio.leader == leader)
    #expect(trio.reply(leader, stale) != nil && trio.reply(leader, stale)?.value == nil)
    #expect([first, second, fresh].allSatisfy { trio.reply(leader, $0) == nil })
    for number in 1...3 { runJobs(&trio, number) }
    trio.pass(.milliseconds(200))
    #expect(trio.isWritten(leader, first) && trio.isWritten(leader, second))
    #expect(trio.reply(leader, fresh)?.value == "1" && trio.stored(leader, "k0") == "2")
    let hash = trio[leader].replica.store.stateHash
    #expect(followers.allSatisfy { trio[$0].replica.store.stateHash == hash })
  }

  @Test("a read-only transaction adds no entry, and works on a full disk")
  func readOnly() throws {
    var (trio, leader, followers) = Trio.led()
    _ = trio.call(leader, .put("a", "1"))
    let last = trio[leader].replica.core.log.last
    // The followers first, or the leader would transfer leadership to one of them.
    for number in followers { trio.step(number, .diskFull(true)) }
    trio.pass(.milliseconds(500))
    trio.step(leader, .diskFull(true))
    for number in [leader, followers[0]] {
      let tag = trio.call(number, read)
      trio.pass(.milliseconds(100))
      guard case .written(let result)? = trio.reply(number, tag)?.body,
        case .transaction(let done) = result.outcome, case .range(let page)? = done.steps.first
      else { throw try #require(trio.error(number, tag)) }
      #expect(page.items.map(\.value) == [[49]])
    }
    #expect(trio[leader].replica.core.log.last == last)
  }

  @Test("a leader that is cut off does not answer one, and may say that it had no effect")
  func linearizable() {
    var (trio, leader, _) = Trio.led()
    trio.isolate(leader)
    let tag = trio.call(leader, read)
    trio.pass(.seconds(6))
    #expect(trio.error(leader, tag)?.outcome == .notApplied)
  }
}
