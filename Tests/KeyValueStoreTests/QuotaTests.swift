import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Quotas and usage")
struct QuotaTests {
  private var store = Store()

  init() { store.raise(to: .newest) }

  private func put(_ key: String, _ size: Int = 1) -> Put {
    Put(key: bytes(key), value: Bytes(repeating: 7, count: size))
  }

  private func usage(of store: Store, _ prefix: Bytes, limit: Int = 100) -> StorageUsage {
    var scan = UsageScan(store.view(), prefix: prefix)
    while true { if let result = scan.step(limit: limit) { return result } }
  }

  @Test("every kind of write is rejected whole, and changes nothing")
  mutating func kinds() {
    let quota = Quota(prefix: bytes("a/"), keys: 1)
    store.apply(.quota(quota))
    func transaction(_ steps: Transaction.Step...) -> Transaction {
      Transaction(compare: [], success: steps, failure: [])
    }
    let nested = Transaction.Step.transaction(transaction(.put(put("a/2"))))
    let two = transaction(.put(put("b")), .put(put("a/1")), nested)
    #expect(store.apply(.transaction(two)).outcome == .refused(.quotaExceeded(quota)))
    #expect(store.apply(.put(put("a/1"))).revision == Revision(2))
    let writes: [Command.Operation] = [
      .put(put("a/2")), .putFor(put("a/2"), timeToLive: 5000),
      .add(Increment(key: bytes("a/2"), amount: 1)),
    ]
    for write in writes { #expect(store.apply(write).outcome == .refused(.quotaExceeded(quota))) }
    #expect(store.statistics.keys == 1 && store.leases(after: nil).leases.isEmpty)
    #expect(store.apply(.put(put("a/1"))).outcome == .put(previous: nil))
  }

  @Test("from level 7 no quota rejects root's restart lock", arguments: [6, 7])
  func restartLock(level: Int) {
    var store = PermissionsTests.storeWithAuth(
      [Permission(.readAndWrite, on: .all)], level: level == 6 ? .oldestLive : .newest)
    _ = PermissionsTests.outcome(.quota(Quota(prefix: bytes(""), keys: 0)), by: "root", in: &store)
    func accepts(_ key: String, by user: String) -> Bool {
      PermissionsTests.outcome(.put(put(key)), by: user, in: &store) == .put(previous: nil)
    }
    #expect(!accepts("quoin/restart/1", by: "ann") && !accepts("quoin/other", by: "root"))
    #expect(accepts("quoin/restart/1", by: "root") == (level == 7))
  }

  @Test("history counts until it is compacted, and a deletion always works")
  mutating func history() {
    let quota = Quota(prefix: bytes("a/"), size: 206)
    store.apply(.quota(quota))
    for _ in 0..<2 { #expect(store.apply(.put(put("a/1", 100))).outcome == .put(previous: nil)) }
    #expect(store.apply(.put(put("a/1"))).outcome == .refused(.quotaExceeded(quota)))
    #expect(store.apply(.delete(Delete(range: .all))).outcome == .deleted(count: 1, previous: []))
    #expect(store.apply(.put(put("a/1"))).outcome == .refused(.quotaExceeded(quota)))
    store.apply(.compact(store.revision))
    #expect(store.apply(.put(put("a/1", 100))).outcome == .put(previous: nil))
  }

  @Test("an outer quota applies inside another, and one that only warns rejects nothing")
  mutating func nesting() {
    let outer = Quota(prefix: bytes("a"), keys: 2)
    store.apply(.quota(outer))
    store.apply(.quota(Quota(prefix: bytes("a/"), keys: 0, warnsOnly: true)))
    for key in ["a/1", "a0"] { #expect(store.apply(.put(put(key))).outcome == .put(previous: nil)) }
    #expect(store.apply(.put(put("a/2"))).outcome == .refused(.quotaExceeded(outer)))
    #expect(store.apply(.put(put("b"))).outcome == .put(previous: nil))
    store.apply(.quota(Quota(prefix: bytes("a"))))
    #expect(store.apply(.put(put("a/2"))).outcome == .put(previous: nil))
  }

  @Test("long prefixes that differ late are told apart", arguments: ["", "tenants/eu/"])
  mutating func longPrefixes(common: String) {
    let names = ["a", "a\0", "aaaaaaaaa", "aaaaaaaaab", "aaaaaaaab", "b/"].map { common + $0 }
    for name in names { store.apply(.quota(Quota(prefix: bytes(name), keys: 100))) }
    let keys =
      names.flatMap { [$0, $0 + "a", String($0.dropLast()) + "~"] } + ["tenants/us/a", "t"]
    for key in keys { store.apply(.put(put(key))) }
    let expected = names.map { name in Set(keys).count { $0.utf8.starts(with: name.utf8) } }
    #expect(store.quotas.map { Int($0.keys) } == expected)
  }

  @Test("a quota needs feature level 6")
  func level() {
    var old = Store()
    old.raise(to: FeatureLevel(5))
    #expect(old.apply(.quota(Quota(prefix: [], keys: 1))).outcome == .refused(.malformed))
  }

  @Test(
    "the counters always equal a scan, also after a snapshot",
    arguments: 1...20 as ClosedRange<UInt64>)
  mutating func accounting(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    store.tombstoneLimit = 3
    func name(_ length: UInt64) -> String {
      String((0..<length).map { _ in ["a", "b", "/"][Int(random.below(3))] })
    }
    for step in 0..<400 {
      let operation: Command.Operation =
        switch random.below(12) {
        case 0: .quota(Quota(prefix: bytes(name(random.below(3))), size: 1 << 30))
        case 1: .quota(Quota(prefix: bytes(name(random.below(3)))))
        case 2: .delete(Delete(range: .prefix(bytes(name(1 + random.below(3))))))
        case 3: .compact(Revision(store.revision.number - random.below(2)))
        default: .put(put(name(1 + random.below(4)), Int(random.below(50))))
        }
      store.apply(operation)
      for quota in store.quotas {
        let total = usage(of: store, quota.quota.prefix).total
        try #require((quota.size, quota.keys) == (total.bytes + total.historyBytes, total.keys))
      }
      let (all, statistics) = (usage(of: store, []).total, store.statistics)
      try #require(all.historyBytes == statistics.historyBytes && all.keys == statistics.keys)
      guard step % 50 == 0 else { continue }
      let restored = try store.restored()
      #expect(restored.quotas == store.quotas && restored.stateHash == store.stateHash)
      store = restored
      store.tombstoneLimit = 3
    }
  }

  @Test("a scan takes bounded steps, and finds the largest of very many prefixes")
  mutating func manyPrefixes() {
    for number in 0..<25_000 { store.apply(.put(put("u/\(number)/k", number == 777 ? 500 : 1))) }
    var scan = UsageScan(store.view(), prefix: bytes("u/"))
    #expect(scan.step(limit: 1) == nil)
    let found = usage(of: store, bytes("u/"), limit: 1)
    #expect(found.prefixes.map(\.prefix) == [bytes("u/777/")] && found.total.keys == 25_000)
    #expect(found.isApproximate && !usage(of: store, []).isApproximate)
  }
}
