import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import TestTraits
import Testing

@testable import Replica

@Suite("Automatic store maintenance")
struct StoreMaintenanceTests {
  private static func overwritten(
    _ count: Int, _ change: (inout ReplicaSettings) -> Void = { _ in }
  ) -> (ReplicaTestCluster, Int) {
    var (replicas, leader, _) = ReplicaTestCluster.withLeader(change)
    for i in 0..<count { _ = replicas.call(leader, .put("k", "\(i)")) }
    return (replicas, leader)
  }

  private func history(_ replicas: ReplicaTestCluster) -> [Int] {
    (1...3).map { replicas[$0].replica.store.statistics.historyRecords }
  }

  private func compact(_ replicas: inout ReplicaTestCluster, _ leader: Int) {
    let revision = replicas[leader].replica.store.revision
    #expect(write(&replicas, leader, .compact(revision)) == .compacted)
  }

  private func write(
    _ replicas: inout ReplicaTestCluster, _ node: Int, _ operation: Command.Operation
  ) -> CommandResult.Outcome? {
    let tag = replicas.call(node, .write(Command(operation).encoded()[...]))
    guard case .written(let result)? = replicas.reply(node, tag)?.body else { return nil }
    return result.outcome
  }

  @Test(
    "compacted history is freed without client writes, and then the log is idle", .optimized)
  func compactsWhileIdle() {
    var (replicas, leader) = Self.overwritten(3000)
    compact(&replicas, leader)
    #expect(history(replicas).allSatisfy { $0 > 1000 })
    replicas.advance(.seconds(1))
    #expect(history(replicas) == [0, 0, 0])
    let end = replicas[leader].replica.store.appliedIndex
    replicas.advance(.seconds(10))
    #expect(replicas[leader].replica.store.appliedIndex == end)
  }

  @Test(
    "a leader that hands over waits for the outcome, and does not wake up all the time", .optimized)
  func handingOver() {
    var (replicas, leader) = Self.overwritten(3000)
    let target = leader % 3 + 1
    // The target fails during the drain, because a transfer to a silent node would not begin.
    replicas.completesDrains = false
    _ = replicas.call(leader, .transferLeadership(to: NodeID(UInt64(target))))
    replicas.isolate(target)
    compact(&replicas, leader)
    replicas.step(leader, .addressDrained)
    for _ in 0..<20 {
      #expect(replicas[leader].replica.core.isLeader)
      #expect(!replicas[leader].replica.core.takesProposals)
      replicas.now = replicas.now + .milliseconds(5)
      let effects = replicas.step(leader, .timePassed)
      #expect(effects.nextDeadline > replicas.now)
      replicas.settle()
    }
  }

  @Test("maintenance continues after a wrong wall clock has put log time ahead", .optimized)
  func wrongDate() {
    var (replicas, leader) = Self.overwritten(1)
    replicas.wallClockOffset = 1_000_000_000
    _ = replicas.call(leader, .put("k", "from the future"))
    replicas.wallClockOffset = 0
    let ahead = replicas[leader].replica.store.appliedTime
    #expect(ahead.milliseconds > 1_000_000_000)
    for i in 0..<3000 { _ = replicas.call(leader, .put("k", "\(i)")) }
    compact(&replicas, leader)
    replicas.advance(.seconds(1))
    #expect(history(replicas) == [0, 0, 0])
    let passed = replicas[leader].replica.store.appliedTime.milliseconds - ahead.milliseconds
    #expect((50...1100).contains(passed))
  }

  @Test("history beyond the revision limit is compacted automatically", .optimized)
  func byNumber() {
    var (replicas, _) = Self.overwritten(2000) {
      $0.history = HistoryRetentionLimit(revisions: 320)
    }
    replicas.advance(.seconds(2))
    for number in 1...3 {
      let store = replicas[number].replica.store
      #expect((320...331).contains(store.revision.number - store.oldestRevision.number))
    }
    #expect(history(replicas).allSatisfy { (320...331).contains($0) })
  }

  @Test("history beyond the age limit is compacted without a write", .optimized)
  func byAge() {
    var (replicas, leader) = Self.overwritten(50) {
      $0.history = HistoryRetentionLimit(age: .seconds(64))
    }
    replicas.advance(.seconds(30))
    let first = replicas[leader].replica.store.revision
    for i in 0..<50 { _ = replicas.call(leader, .put("k", "later \(i)")) }
    replicas.advance(.seconds(32))
    #expect(replicas[leader].replica.store.oldestRevision == Revision(1))
    replicas.advance(.seconds(5))
    #expect(replicas[leader].replica.store.oldestRevision == first)
    replicas.advance(.seconds(33))
    #expect(
      replicas[leader].replica.store.oldestRevision == replicas[leader].replica.store.revision)
    #expect(history(replicas) == [0, 0, 0])
    let end = replicas[leader].replica.store.appliedIndex
    replicas.advance(.seconds(100))
    #expect(replicas[leader].replica.store.appliedIndex == end)
  }

  @Test("without a limit all history stays", .optimized)
  func all() {
    var (replicas, _) = Self.overwritten(500)
    replicas.advance(.seconds(100))
    #expect(history(replicas) == [499, 499, 499])
  }

  @Test("a leader that is short of memory refuses what puts keys, and nothing else")
  func shortOfMemory() throws {
    var (replicas, leader) = Self.overwritten(3)
    let follower = leader % 3 + 1
    replicas.step(leader, .memoryLow(true))
    let put = Put(key: Array("other".utf8)[...], value: [])
    let inner = Transaction(compare: [], success: [], failure: [.put(put)])
    let transaction = Transaction(compare: [], success: [.transaction(inner)], failure: [])
    for operation in [.put(put), .transaction(transaction)] as [Command.Operation] {
      let request = ClientRequest.write(Command(operation).encoded()[...])
      for node in [leader, follower] {
        let tag = replicas.call(node, request)
        let error = try #require(replicas.error(node, tag))
        #expect(error.code == .memoryFull && error.outcome == .notApplied && !error.retryable)
        #expect(error.message.contains("memory.limit") && error.message.contains("kvctl compact"))
      }
    }
    let read = replicas.call(leader, .get("k"))
    #expect(replicas.reply(leader, read)?.value == "2")
    #expect(
      write(&replicas, follower, .delete(Delete(range: .all))) == .deleted(count: 1, previous: []))
    compact(&replicas, leader)
    replicas.step(leader, .memoryLow(false))
    #expect(write(&replicas, leader, .put(put)) == .put(previous: nil))
  }
}

@Suite("The log's time")
struct LogClockTests {
  private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }
  private func time(_ milliseconds: UInt64) -> LogTime { LogTime(milliseconds: milliseconds) }

  @Test("log time follows the wall clock forward, and the monotonic clock otherwise")
  func wallClockBehind() {
    var clock = EntryTimestampClock()
    #expect(clock.read(at: at(10), date: time(5000), last: .zero) == time(5000))
    #expect(clock.read(at: at(20), date: time(5010), last: time(5000)) == time(5010))
    // After the wall clock is set back, log time still advances by a third of a millisecond per
    // iteration.
    for iteration in 0...3000 as ClosedRange<UInt64> {
      let now = Instant(nanoseconds: 20_000_000 + iteration * 333_334)
      #expect(clock.read(at: now, date: time(1), last: time(5010)) == time(5010 + iteration / 3))
    }
    #expect(clock.read(at: at(2000), date: time(9000), last: time(6000)) == time(9000))
  }

  @Test("a new leader begins where the log is")
  func newLeader() {
    var clock = EntryTimestampClock()
    #expect(clock.read(at: at(10), date: time(50), last: time(90_000)) == time(90_000))
    #expect(clock.read(at: at(30), date: time(70), last: time(90_000)) == time(90_020))
  }
}
