import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Watch event history")
struct WatchHistoryTests {
  private static let all = WatchQuery(range: .all)

  private func makeStore() -> Store {
    var store = Store()
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
        payload: .level(.newest)))
    return store
  }

  /// Pages through all events after `position`.
  private func readEvents(
    _ store: Store, from position: WatchPosition, _ query: WatchQuery = all, pageSize: Int = 3
  ) throws -> [RevisionEvents] {
    var (position, received) = (position, [RevisionEvents]())
    while true {
      let page = try store.view().changes(after: position, query, most: pageSize)
      received += page.revisions
      position = page.end
      guard page.isCut else { return received }
    }
  }

  @Test("previous values count against the size of a page")
  func previousValues() throws {
    var store = makeStore()
    let large = [UInt8](repeating: 1, count: 1 << 20)[...]
    for key in 0..<6 { store.apply(.put(Put(key: bytes("\(key)"), value: large))) }
    let start = WatchPosition(store.revision)
    for key in 0..<6 { store.put("\(key)", "short") }
    let query = WatchQuery(range: .all, wantsPrevious: true)
    #expect(try store.changes(after: start, query).revisions.count == 4)
    #expect(try readEvents(store, from: start, query, pageSize: 100).count == 6)
  }

  @Test("puts and deletes are returned in revision order with previous values")
  func order() throws {
    var store = makeStore()
    store.put("b", "1")
    store.put("a", "1")
    store.put("a", "2")
    store.delete(.key(bytes("b")))
    let query = WatchQuery(range: .all, wantsPrevious: true)
    let received = try readEvents(store, from: WatchPosition(Revision(2)), query)
    #expect(received.map(\.revision.number) == [3, 4, 5])
    #expect(
      received.map { $0.events.map { $0.previous?.value } } == [[nil], [bytes("1")], [bytes("1")]])
    #expect(
      received[2].events == [
        KeyEvent(.delete(key: bytes("b")), previous: received[2].events[0].previous)
      ])
  }

  @Test(
    "every event is returned once and in order, for any page size",
    arguments: [1, 2, 3, 4] as [UInt64])
  func complete(seed: UInt64) throws {
    var store = makeStore()
    store.tombstoneLimit = 3
    var random = CommandGenerator(seed: seed, keys: 20)
    var expected: [UInt64: Set<String>] = [:]
    for _ in 0..<400 {
      let before = try store.read(RangeQuery(range: .all)).items
      let operation = random.operation(near: store.revision.number)
      if case .compact = operation { continue }
      let revision = store.revision
      store.apply(operation)
      guard store.revision > revision else { continue }
      let after = try store.read(RangeQuery(range: .all)).items
      let changed = Set(before).symmetricDifference(after).map {
        String(decoding: $0.key, as: UTF8.self)
      }
      expected[store.revision.number] = Set(changed)
    }
    for pageSize in [1, 7, 1000] {
      let received = try readEvents(store, from: WatchPosition(Revision(1)), pageSize: pageSize)
      var seen: [UInt64: [String]] = [:]
      for part in received {
        seen[part.revision.number, default: []] += part.events.map {
          String(decoding: $0.key, as: UTF8.self)
        }
      }
      #expect(received.map(\.revision) == received.map(\.revision).sorted())
      for (revision, keys) in seen { #expect(keys == Set(keys).sorted(), "\(revision)") }
      #expect(seen.mapValues { Set($0) } == expected.filter { !$0.value.isEmpty })
    }
  }

  @Test("a compacted start revision is rejected with the oldest available one")
  func compacted() throws {
    var store = makeStore()
    for i in 0..<5 { store.put("a", "\(i)") }
    store.apply(.compact(Revision(4)))
    #expect(throws: StoreRejection.compacted(oldest: Revision(4))) {
      try store.view().changes(after: WatchPosition(Revision(2)), Self.all)
    }
    #expect(
      try readEvents(store, from: WatchPosition(Revision(3))).map(\.revision.number) == [4, 5, 6])
  }

  @Test("a watch starting at the compacted revision sees a deletion at that revision")
  func lastDeletion() throws {
    var store = makeStore()
    store.put("a", "1")
    store.put("b", "1")
    store.delete(.key(bytes("a")))
    let revision = store.revision
    store.apply(.compact(revision))
    for i in 0..<5 { store.put("b", "\(i)") }
    let before = WatchPosition(Revision(revision.number - 1))
    let events = try readEvents(store, from: before).first?.events
    #expect(events == [KeyEvent(.delete(key: bytes("a")))])
  }

  @Test("a watch cannot start at a revision whose deletions feature level 1 has dropped")
  func deletionCompactedAtFirstLevel() throws {
    var store = Store()
    store.put("a", "1")
    store.delete(.key(bytes("a")))
    let revision = store.revision
    store.apply(.compact(revision))
    store.put("b", "1")
    store.raise(to: .newest)
    let before = WatchPosition(Revision(revision.number - 1))
    for copy in [store, try store.restored()] {
      #expect(copy.stateHash == store.stateHash)
      #expect(throws: StoreRejection.compacted(oldest: revision.next)) {
        try copy.view().changes(after: before, Self.all)
      }
    }
    store.delete(.key(bytes("b")))
    store.apply(.compact(store.revision))
    #expect(try store.restored().oldestChange == store.revision)
  }

  @Test("the changed keys are those of the events, unless there are too many")
  func changedKeys() throws {
    var (store, random) = (Store(bulkDeleteThreshold: 1000), SeededRandom(seed: 1))
    for _ in 0..<500 {
      let before = store.revision
      for _ in 0..<random.next() % 8 {
        let key = "\(random.next() % 60)"
        _ = random.next() % 4 == 0 ? store.delete(.prefix(bytes(key))) : store.put(key, "")
      }
      let keys = try readEvents(store, from: WatchPosition(before)).flatMap(\.events).map(\.key)
      #expect(store.changedKeys(after: before, most: 5) == (keys.count <= 5 ? keys : nil))
    }
  }

  @Test(
    "a transaction's events can come in operation order from level 4, also after a snapshot",
    arguments: [FeatureLevel(3), FeatureLevel(4)], [1, 2, 100])
  func operationOrder(level: FeatureLevel, pageSize: Int) throws {
    var store = Store()
    store.tombstoneLimit = 2
    store.raise(to: level)
    for key in ["d1", "d2", "d3", "m"] { store.put(key, "") }
    let start = WatchPosition(store.revision)
    let put = { (key: String) in Transaction.Step.put(Put(key: bytes(key), value: [])) }
    let deletes = ["m", "d"].map { Transaction.Step.delete(Delete(range: .prefix(bytes($0)))) }
    for steps in [[put("z")] + deletes + [put("a")], [put("c"), put("b")]] {
      store.apply(.transaction(Transaction(compare: [], success: steps, failure: [])))
    }
    var ordered = Self.all
    ordered.inOperationOrder = true
    for copy in [store, try store.restored()] {
      let keys = try [Self.all, ordered].map { query in
        try readEvents(copy, from: start, query, pageSize: pageSize).flatMap(\.events)
          .map { String(decoding: $0.key, as: UTF8.self) }.joined(separator: " ")
      }
      #expect(keys[0] == "a d1 d2 d3 m z b c")
      #expect(keys[1] == (level == FeatureLevel(4) ? "z m d1 d2 d3 a c b" : keys[0]))
    }
  }

  @Test(
    "the index and the trees find the same, in either order, after compactions and a snapshot",
    arguments: 1...6 as ClosedRange<UInt64>)
  func indexAndTrees(seed: UInt64) throws {
    var store = Store(bulkDeleteThreshold: 3)
    var random = CommandGenerator(seed: seed, keys: 40)
    for round in 0..<600 {
      let operation = random.operation(near: store.revision.number)
      if case .compact = operation, round > 300 { continue }
      store.apply(operation)
    }
    let start = WatchPosition(store.oldestChange)
    let middle = try #require(try store.read(RangeQuery(range: .all)).items.last).key
    let ranges = [.all, .key(middle), KeyRange(start: [], end: .before(middle))]
    for (range, isOrdered) in ranges.flatMap({ [($0, false), ($0, true)] }) {
      var query = WatchQuery(range: range, wantsPrevious: true)
      query.inOperationOrder = isOrdered
      // A page large enough for all events is read from the trees; small pages use the index.
      let whole = try readEvents(store, from: start, query, pageSize: 100_000).flatMap(\.events)
      #expect(!whole.isEmpty)
      for (copy, pageSize) in [(store, 1), (store, 5), (try store.restored(), 2)] {
        #expect(
          try readEvents(copy, from: start, query, pageSize: pageSize).flatMap(\.events) == whole)
      }
    }
  }

  @Test("a search stops after a bounded number of revisions, and the next goes on there")
  func boundedSearch() throws {
    var store = makeStore()
    for _ in 0..<Limits.revisionsSearchedPerPage + 10 { store.put("other", "") }
    for _ in 0..<10 { store.put("a", "") }
    let query = WatchQuery(range: .key(bytes("a")))
    let page = try store.view().changes(after: WatchPosition(Revision(1)), query, most: 3)
    #expect(page.revisions.isEmpty && page.isCut)
    #expect(try readEvents(store, from: page.end, query).count == 10)
  }

  @Test("a compaction empties the index")
  func trimmed() {
    var store = makeStore()
    for key in 0..<2000 { store.put("\(key)", "") }
    store.apply(.compact(store.revision))
    for _ in 0..<4 { store.freeDropped() }
    #expect(store.contents.index.count == 1)
  }
}
