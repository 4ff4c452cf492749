import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftTypes
import TestTraits
import Testing

@testable import Replica

@Suite("What ends by itself")
struct UpkeepTests {
  private static func overwritten(
    _ count: Int, _ change: (inout ReplicaSettings) -> Void = { _ in }
  ) -> (Trio, Int) {
    var (trio, leader, _) = Trio.led(change)
    for i in 0..<count { _ = trio.call(leader, .put("k", "\(i)")) }
    return (trio, leader)
  }

  private func history(_ trio: Trio) -> [Int] {
    (1...3).map { trio[$0].replica.store.statistics.historyRecords }
  }

  private func compact(_ trio: inout Trio, _ leader: Int) {
    let revision = trio[leader].replica.store.revision
    #expect(write(&trio, leader, .compact(revision)) == .compacted)
  }

  private func write(
    _ trio: inout Trio, _ node: Int, _ operation: Command.Operation
  ) -> CommandResult.Outcome? {
    let tag = trio.call(node, .write(Command(operation).encoded()[...]))
    guard case .written(let result)? = trio.reply(node, tag)?.body else { return nil }
    return result.outcome
  }

  @Test(
    "what a compaction gave up goes although nobody writes, and then the log is quiet", .optimized)
  func compactedInSilence() {
    var (trio, leader) = Self.overwritten(3000)
    compact(&trio, leader)
    #expect(history(trio).allSatisfy { $0 > 1000 })
    trio.pass(.seconds(1))
    #expect(history(trio) == [0, 0, 0])
    let end = trio[leader].replica.store.appliedIndex
    trio.pass(.seconds(10))
    #expect(trio[leader].replica.store.appliedIndex == end)
  }

  @Test(
    "a leader that hands over waits for the outcome, and does not wake up all the time", .optimized)
  func handingOver() {
    var (trio, leader) = Self.overwritten(3000)
    let target = leader % 3 + 1
    trio.isolate(target)
    compact(&trio, leader)
    _ = trio.call(leader, .transferLeadership(to: NodeID(UInt64(target))))
    for _ in 0..<20 {
      trio.now = trio.now + .milliseconds(5)
      let effects = trio.step(leader, .timePassed)
      #expect(effects.nextDeadline > trio.now)
      trio.settle()
    }
  }

  @Test("a log time that a wrong date has put ahead does not stop it", .optimized)
  func wrongDate() {
    var (trio, leader) = Self.overwritten(1)
    trio.datesAhead = 1_000_000_000
    _ = trio.call(leader, .put("k", "from the future"))
    trio.datesAhead = 0
    let ahead = trio[leader].replica.store.appliedTime
    #expect(ahead.milliseconds > 1_000_000_000)
    for i in 0..<3000 { _ = trio.call(leader, .put("k", "\(i)")) }
    compact(&trio, leader)
    trio.pass(.seconds(1))
    #expect(history(trio) == [0, 0, 0])
    let passed = trio[leader].replica.store.appliedTime.milliseconds - ahead.milliseconds
    #expect((50...1100).contains(passed))
  }

  @Test("history beyond the number of revisions to be kept goes by itself", .optimized)
  func byNumber() {
    var (trio, _) = Self.overwritten(2000) { $0.history = HistoryLimit(revisions: 320) }
    trio.pass(.seconds(2))
    for number in 1...3 {
      let store = trio[number].replica.store
      #expect((320...331).contains(store.revision.number - store.oldestRevision.number))
    }
    #expect(history(trio).allSatisfy { (320...331).contains($0) })
  }

  @Test("so does what was replaced longer ago than the age to be kept, without a write", .optimized)
  func byAge() {
    var (trio, leader) = Self.overwritten(50) { $0.history = HistoryLimit(age: .seconds(64)) }
    trio.pass(.seconds(30))
    let first = trio[leader].replica.store.revision
    for i in 0..<50 { _ = trio.call(leader, .put("k", "later \(i)")) }
    trio.pass(.seconds(32))
    #expect(trio[leader].replica.store.oldestRevision == Revision(1))
    trio.pass(.seconds(5))
    #expect(trio[leader].replica.store.oldestRevision == first)
    trio.pass(.seconds(33))
    #expect(trio[leader].replica.store.oldestRevision == trio[leader].replica.store.revision)
    #expect(history(trio) == [0, 0, 0])
    let end = trio[leader].replica.store.appliedIndex
    trio.pass(.seconds(100))
    #expect(trio[leader].replica.store.appliedIndex == end)
  }

  @Test("without a limit all history stays", .optimized)
  func all() {
    var (trio, _) = Self.overwritten(500)
    trio.pass(.seconds(100))
    #expect(history(trio) == [499, 499, 499])
  }

  @Test("a leader that is short of memory refuses what puts keys, and nothing else")
  func shortOfMemory() throws {
    var (trio, leader) = Self.overwritten(3)
    let follower = leader % 3 + 1
    trio.step(leader, .memoryShort(true))
    let put = Put(key: Array("other".utf8)[...], value: [])
    let inner = Transaction(compare: [], success: [], failure: [.put(put)])
    let transaction = Transaction(compare: [], success: [.transaction(inner)], failure: [])
    for operation in [.put(put), .transaction(transaction)] as [Command.Operation] {
      let request = ClientRequest.write(Command(operation).encoded()[...])
      for node in [leader, follower] {
        let tag = trio.call(node, request)
        let error = try #require(trio.error(node, tag))
        #expect(error.code == .diskFull && error.outcome == .notApplied && !error.retryable)
        #expect(error.message.contains("memory.limit") && error.message.contains("kvctl compact"))
      }
    }
    let read = trio.call(leader, .get("k"))
    #expect(trio.reply(leader, read)?.value == "2")
    #expect(
      write(&trio, follower, .delete(Delete(range: .all))) == .deleted(count: 1, previous: []))
    compact(&trio, leader)
    trio.step(leader, .memoryShort(false))
    #expect(write(&trio, leader, .put(put)) == .put(previous: nil))
  }
}

@Suite("The log's time")
struct LogClockTests {
  private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }
  private func time(_ milliseconds: UInt64) -> LogTime { LogTime(milliseconds: milliseconds) }

  @Test("it follows the date where that is ahead, and goes on by the clock where it is behind")
  func behind() {
    var clock = LogClock()
    #expect(clock.read(at: at(10), date: time(5000), last: .zero) == time(5000))
    #expect(clock.read(at: at(20), date: time(5010), last: time(5000)) == time(5010))
    // The date was put back by an hour: time passes all the same, a third of a millisecond a turn.
    for turn in 0...3000 as ClosedRange<UInt64> {
      let now = Instant(nanoseconds: 20_000_000 + turn * 333_334)
      #expect(clock.read(at: now, date: time(1), last: time(5010)) == time(5010 + turn / 3))
    }
    #expect(clock.read(at: at(2000), date: time(9000), last: time(6000)) == time(9000))
  }

  @Test("a new leader begins where the log is")
  func newLeader() {
    var clock = LogClock()
    #expect(clock.read(at: at(10), date: time(50), last: time(90_000)) == time(90_000))
    #expect(clock.read(at: at(30), date: time(70), last: time(90_000)) == time(90_020))
  }
}
