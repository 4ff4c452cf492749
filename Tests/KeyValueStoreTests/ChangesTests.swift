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

  @Test("the keys that changed are the same for who asks each time and for who asks once")
  func changedKeys() {
    var (store, dice) = (Store(cuttingBeyond: 3), Dice(seed: 1))
    for _ in 0..<500 {
      let before = store.revision
      for _ in 0..<dice.next() % 8 {
        let key = "\(dice.next() % 60)"
        _ = dice.next() % 4 == 0 ? store.delete(.prefix(bytes(key))) : store.put(key, "")
      }
      var unasked = store
      unasked.recent = nil
      let wanted = unasked.changedKeys(after: before, most: 5).map { Set($0) }
      #expect(store.changedKeys(after: before, most: 5).map { Set($0) } == wanted)
    }
  }
}
