import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Compaction at the revision of a deletion")
struct CompactedRevisionTests {
  enum Removal: CaseIterable {
    case tombstones, range, revocation, expiry, transaction, manyRanges

    var keys: Int { self == .tombstones || self == .transaction ? 100 : 300 }
  }

  private static let value = [UInt8](repeating: 7, count: 1000)[...]

  /// A store whose last revision removes the values of all keys under `k`.
  private func store(after removal: Removal, level: FeatureLevel = .newest) -> Store {
    var store = Store()
    store.raise(to: level)
    store.put("a", "")
    store.apply(.lease(.grant(id: LeaseID(1), timeToLive: 5000)))
    let keys = (0..<removal.keys).map { bytes("k\(100 + $0)") }
    for key in keys + keys.prefix(10) {
      store.apply(.put(Put(key: key, value: Self.value, lease: LeaseID(1))))
    }
    func transact(_ steps: [Transaction.Step]) {
      store.apply(.transaction(Transaction(compare: [], success: steps, failure: [])))
    }
    switch removal {
    case .tombstones, .range: store.apply(.delete(Delete(range: .prefix(bytes("k")))))
    case .revocation: store.apply(.lease(.revoke(LeaseID(1))))
    case .expiry: store.apply(.lease(.pass(clock: 60_000, ended: [LeaseID(1)])))
    case .transaction:
      transact(
        [.delete(Delete(range: .key(bytes("a"))))] + keys.map { .put(Put(key: $0, value: [])) })
    case .manyRanges: transact((10..<40).map { .delete(Delete(range: .prefix(bytes("k\($0)")))) })
    }
    return store
  }

  private func drain(_ store: inout Store) {
    for _ in 0..<10 where store.nextDue != nil { store.apply(.timePasses) }
    #expect(store.nextDue == nil && store.checkInvariants())
  }

  private func lastEvents(_ view: StoreView) throws -> [KeyEvent] {
    let start = WatchPosition(Revision(view.revision.number - 1))
    let query = WatchQuery(range: .prefix(bytes("k")), wantsPrevious: true)
    return try view.changes(after: start, query).revisions.flatMap(\.events)
  }

  @Test("the values are freed, and a watch still gets every event", arguments: Removal.allCases)
  func frees(removal: Removal) throws {
    var store = store(after: removal)
    let before = store.view()
    store.apply(.compact(store.revision))
    let events = try lastEvents(store.view())
    #expect(events.count == removal.keys && events.allSatisfy { $0.previous == nil })
    drain(&store)
    #expect(store.statistics.historyBytes <= 4 * removal.keys)
    #expect(try lastEvents(store.view()) == events)
    #expect(try lastEvents(store.restored().view()) == events)
    #expect(try lastEvents(before).allSatisfy { $0.previous?.value == Self.value })
    store.put("z", "")
    store.apply(.compact(store.revision))
    drain(&store)
    #expect(store.statistics.historyRecords == 0)
  }

  @Test("the memory of the values is released", arguments: [Removal.tombstones, .range])
  func releases(removal: Removal) {
    struct WeakRecord { weak var record: VersionRecord? }
    var store = store(after: removal)
    let records = (store.contents.superseded + store.contents.deletions.flatMap(\.keys.all))
      .filter { !$0.value.isEmpty }.map { WeakRecord(record: $0) }
    store.apply(.compact(store.revision))
    drain(&store)
    #expect(records.count > removal.keys && records.count { $0.record != nil } <= 1)
  }

  @Test("a store restored at any step continues identically", arguments: Removal.allCases)
  func restored(removal: Removal) throws {
    var store = store(after: removal)
    store.apply(.compact(store.revision))
    for step in 0..<12 {
      var copy = try store.restored()
      let time = store.appliedTime.milliseconds + 1
      store.idle(1, time: time)
      copy.idle(1, time: time)
      #expect(copy.snapshot == store.snapshot && store.checkInvariants())
      guard step == 8 else { continue }
      // A later compaction takes over while some values are left.
      store.put("k150", "again")
      store.apply(.compact(store.revision), time: time)
    }
  }

  @Test("level 5 keeps the values until the level is raised", arguments: Removal.allCases)
  func level5(removal: Removal) throws {
    var store = store(after: removal, level: FeatureLevel(5))
    store.apply(.compact(store.revision))
    drain(&store)
    #expect(store.statistics.historyBytes >= (removal.keys - 1) * Self.value.count)
    #expect(try lastEvents(store.view()).last?.previous?.value == Self.value)
    var advanced = try store.restored()
    advanced.apply(.raiseRevision(advanced.revision.next))
    drain(&advanced)
    #expect(advanced.statistics.historyBytes == 0)
    store.raise(to: .newest)
    drain(&store)
    #expect(store.statistics.historyBytes <= 4 * removal.keys)
  }
}
