import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("What a watch finds in the state")
struct ChangesTests {
  private static let all = WatchQuery(range: .all)

  private func raised() -> Store {
    var store = Store()
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
        payload: .level(.newest)))
    return store
  }

  /// Everything after a position, page by page.
  private func follow(
    _ store: Store, from position: WatchPosition, _ query: WatchQuery = all, most: Int = 3
  ) throws -> [RevisionEvents] {
    var (position, told) = (position, [RevisionEvents]())
    while true {
      let page = try store.view().changes(after: position, query, most: most)
      told += page.revisions
      position = page.end
      guard page.isCut else { return told }
    }
  }

  @Test("previous values count against the size of a page")
  func previousValues() throws {
    var store = raised()
    let large = [UInt8](repeating: 1, count: 1 << 20)[...]
    for key in 0..<6 { store.apply(.put(Put(key: bytes("\(key)"), value: large))) }
    let start = WatchPosition(store.revision)
    for key in 0..<6 { store.put("\(key)", "short") }
    let query = WatchQuery(range: .all, wantsPrevious: true)
    #expect(try store.changes(after: start, query).revisions.count == 4)
    #expect(try follow(store, from: start, query, most: 100).count == 6)
  }

  @Test("puts and deletions come by revision, with what was there before")
  func order() throws {
    var store = raised()
    store.put("b", "1")
    store.put("a", "1")
    store.put("a", "2")
    store.delete(.key(bytes("b")))
    let query = WatchQuery(range: .all, wantsPrevious: true)
    let told = try follow(store, from: WatchPosition(Revision(2)), query)
    #expect(told.map(\.revision.number) == [3, 4, 5])
    #expect(
      told.map { $0.events.map { $0.previous?.value } } == [[nil], [bytes("1")], [bytes("1")]])
    #expect(
      told[2].events == [KeyEvent(.delete(key: bytes("b")), previous: told[2].events[0].previous)])
  }

  @Test(
    "whatever happened, cut into pages of any size, is told once and in order",
    arguments: [1, 2, 3, 4] as [UInt64])
  func complete(seed: UInt64) throws {
    var store = raised()
    store.deletedSingly = 3
    var random = RandomCommands(seed: seed, keys: 20)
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
    for most in [1, 7, 1000] {
      let told = try follow(store, from: WatchPosition(Revision(1)), most: most)
      var seen: [UInt64: [String]] = [:]
      for part in told {
        seen[part.revision.number, default: []] += part.events.map {
          String(decoding: $0.key, as: UTF8.self)
        }
      }
      #expect(told.map(\.revision) == told.map(\.revision).sorted())
      for (revision, keys) in seen { #expect(keys == Set(keys).sorted(), "\(revision)") }
      #expect(seen.mapValues { Set($0) } == expected.filter { !$0.value.isEmpty })
    }
  }

  @Test("a start that was compacted is refused with the oldest that works")
  func compacted() throws {
    var store = raised()
    for i in 0..<5 { store.put("a", "\(i)") }
    store.apply(.compact(Revision(4)))
    #expect(throws: StoreRefusal.compacted(oldest: Revision(4))) {
      try store.view().changes(after: WatchPosition(Revision(2)), Self.all)
    }
    #expect(
      try follow(store, from: WatchPosition(Revision(3))).map(\.revision.number) == [4, 5, 6])
  }

  @Test("a deletion at the compacted revision itself is told to who begins there")
  func lastDeletion() throws {
    var store = raised()
    store.put("a", "1")
    store.put("b", "1")
    store.delete(.key(bytes("a")))
    let revision = store.revision
    store.apply(.compact(revision))
    for i in 0..<5 { store.put("b", "\(i)") }
    let before = WatchPosition(Revision(revision.number - 1))
    let events = try follow(store, from: before).first?.events
    #expect(events == [KeyEvent(.delete(key: bytes("a")))])
  }

  @Test("the changed keys are those of the events, unless there are too many")
  func changedKeys() throws {
    var (store, dice) = (Store(cuttingBeyond: 1000), Dice(seed: 1))
    for _ in 0..<500 {
      let before = store.revision
      for _ in 0..<dice.next() % 8 {
        let key = "\(dice.next() % 60)"
        _ = dice.next() % 4 == 0 ? store.delete(.prefix(bytes(key))) : store.put(key, "")
      }
      let keys = try follow(store, from: WatchPosition(before)).flatMap(\.events).map(\.key)
      #expect(store.changedKeys(after: before, most: 5) == (keys.count <= 5 ? keys : nil))
    }
  }

  @Test(
    "a transaction's events can come in operation order from level 4, also after a snapshot",
    arguments: [Level(3), Level(4)], [1, 2, 100])
  func operationOrder(level: Level, most: Int) throws {
    var store = Store()
    store.deletedSingly = 2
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
        try follow(copy, from: start, query, most: most).flatMap(\.events)
          .map { String(decoding: $0.key, as: UTF8.self) }.joined(separator: " ")
      }
      #expect(keys[0] == "a d1 d2 d3 m z b c")
      #expect(keys[1] == (level == Level(4) ? "z m d1 d2 d3 a c b" : keys[0]))
    }
  }

  @Test(
    "the index and the trees find the same, in either order, after compactions and a snapshot",
    arguments: 1...6 as ClosedRange<UInt64>)
  func indexAndTrees(seed: UInt64) throws {
    var store = Store(cuttingBeyond: 3)
    var random = RandomCommands(seed: seed, keys: 40)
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
      // A page that holds everything comes from the trees, and short ones from the index.
      let whole = try follow(store, from: start, query, most: 100_000).flatMap(\.events)
      #expect(!whole.isEmpty)
      for (copy, most) in [(store, 1), (store, 5), (try store.restored(), 2)] {
        #expect(try follow(copy, from: start, query, most: most).flatMap(\.events) == whole)
      }
    }
  }

  @Test("a search stops after a bounded number of revisions, and the next goes on there")
  func boundedSearch() throws {
    var store = raised()
    for _ in 0..<Limits.revisionsSearchedAtOnce + 10 { store.put("other", "") }
    for _ in 0..<10 { store.put("a", "") }
    let query = WatchQuery(range: .key(bytes("a")))
    let page = try store.view().changes(after: WatchPosition(Revision(1)), query, most: 3)
    #expect(page.revisions.isEmpty && page.isCut)
    #expect(try follow(store, from: page.end, query).count == 10)
  }

  @Test("a compaction empties the index")
  func trimmed() {
    var store = raised()
    for key in 0..<2000 { store.put("\(key)", "") }
    store.apply(.compact(store.revision))
    for _ in 0..<4 { store.freeDropped() }
    #expect(store.contents.index.count == 1)
  }
}
