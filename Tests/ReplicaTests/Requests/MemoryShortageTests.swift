import BinaryCodec
import ClientProtocol
import Determinism
import KeyValueStore
import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("A leader that is short of memory")
struct MemoryShortageTests {
  private static let (limit, valueBytes) = (2_000_000, 20_000)
  private var replicas = ReplicaTestCluster()
  private var leader = 0
  private var tag: UInt64 = 1 << 40
  private var isFull = false

  private var store: Store { replicas[leader].replica.store }
  private var percent: Int { store.statistics.estimatedMemory * 100 / Self.limit }
  private var conditions: [HealthCode] {
    replicas[leader].replica.localStatus.conditions.map(\.code)
  }

  private mutating func start(keeping age: TimeSpan? = .seconds(86_400), users: [String] = []) {
    (replicas, leader, _) = ReplicaTestCluster.withLeader {
      $0.history = HistoryRetentionLimit(age: age)
    }
    guard !users.isEmpty else { return }
    let record = PasswordRecord(salt: [1], cost: 1, passes: 1, publicKey: [1])
    let changes: [AuthChange] = users.flatMap {
      [.addUser($0, password: record), .grant(role: "root", to: $0)]
    }
    _ = replicas.call(leader, .write(Command(.auth(changes + [.enable])).encoded()[...]))
  }

  /// Measures as a node does, with the store as its only use of memory.
  private mutating func wait(_ span: TimeSpan) {
    let end = replicas.now + span
    repeat {
      isFull = percent >= (isFull ? 95 : 100)
      let use = MemoryUse(bytes: store.statistics.estimatedMemory, limit: Self.limit)
      replicas.step(leader, .memoryUse(use), .memoryLow(isFull))
      replicas.advance(min(span, .milliseconds(250)))
    } while replicas.now < end
  }

  /// - Returns: Whether the write was accepted.
  private mutating func put(
    _ key: String, as user: String? = nil, pause: TimeSpan = .milliseconds(500)
  ) -> Bool {
    tag += 1
    let call = ClientCall(
      .put(key, String(repeating: "v", count: Self.valueBytes)), timeoutMilliseconds: 5000,
      caller: user.map { .user($0, password: 0) })
    replicas.step(leader, .call(call, tag: tag))
    wait(pause)
    guard case .written(let result)? = replicas.reply(leader, tag)?.body else {
      #expect(replicas.error(leader, tag)?.code == .memoryFull)
      return false
    }
    if case .refused(let rejection) = result.outcome { Issue.record("\(rejection)") }
    return true
  }

  @Test("the oldest history gives way, only as far as needed", arguments: [[], ["root"]])
  mutating func givesWay(users: [String]) {
    start(users: users)
    #expect((0..<90).count { _ in put("k", as: users.first) } == 90)
    #expect(store.oldestRevision == Revision(1) && conditions.isEmpty)
    for _ in 0..<40 { #expect(put("k", as: users.first) && (89...97).contains(percent)) }
    #expect(store.oldestRevision > Revision(30) && conditions == [.historyShortened])
    let compact = Command(.compact(store.revision)).encoded()[...]
    replicas.step(
      leader, .call(ClientCall(.write(compact), timeoutMilliseconds: 99, caller: .cluster), tag: 1))
    wait(.seconds(1))
    #expect(conditions.isEmpty)
  }

  @Test("the last ten seconds stay")
  mutating func recentHistory() {
    start()
    #expect((0..<110).count { _ in put("k", pause: .milliseconds(5)) } < 105)
    wait(.seconds(9))
    #expect(store.oldestRevision == Revision(1) && !put("k"))
    wait(.seconds(2))
    #expect(put("k") && percent > 88)
  }

  @Test("history.keep: all keeps everything")
  mutating func keepsAll() {
    start(keeping: nil)
    #expect((0..<105).count { _ in put("k", pause: .milliseconds(5)) } < 105)
    wait(.seconds(15))
    #expect(store.oldestRevision == Revision(1) && !put("k"))
  }

  @Test("history stays if compacting it would not end the shortage")
  mutating func liveData() {
    start()
    for key in 0..<105 { _ = put("k\(max(key, 2))", pause: .milliseconds(5)) }
    wait(.seconds(15))
    #expect(store.oldestRevision == Revision(1) && !put("other") && conditions == [.memoryFull])
  }

  @Test("one user is rejected before the others lose history", arguments: [false, true])
  mutating func heavyUser(addsKeys: Bool) {
    start(users: ["root", "ann", "bob"])
    #expect((0..<8).count { _ in put("doc", as: "ann") } == 8)
    let accepted = (0..<100).count { put(addsKeys ? "k\($0)" : "k", as: "bob") }
    #expect((80...84).contains(accepted) && conditions == [.budgetExhausted])
    #expect(put("doc", as: "ann") && store.oldestRevision == Revision(1))
    // History still gives way to the others.
    #expect((0..<8).count { _ in put("doc", as: "ann") } == 8)
    #expect(store.oldestRevision > Revision(1))
  }

  @Test("a new leader does not shorten the history for that user either")
  mutating func failover() {
    start(users: ["root", "bob"])
    for _ in 0..<95 { _ = put("k", as: "bob") }
    for _ in 0..<4 {
      let next = leader % 3 + 1
      replicas.step(leader, .memoryUse(MemoryUse(bytes: 0, limit: Self.limit)), .memoryLow(false))
      replicas.step(
        leader,
        .call(
          ClientCall(
            .transferLeadership(to: NodeID(UInt64(next))), timeoutMilliseconds: 5000,
            caller: .cluster), tag: 1))
      replicas.advance(.seconds(2))
      leader = next
      wait(.seconds(1))
      for _ in 0..<5 { _ = put("k", as: "bob") }
    }
    #expect(percent >= 95 && store.oldestRevision == Revision(1))
  }

  @Test("users who write at similar rates are not rejected")
  mutating func equalUsers() {
    start(users: ["root", "ann", "bob"])
    #expect((0..<140).count { put("k", as: $0 % 3 == 0 ? "ann" : "bob") } == 140)
  }
}
