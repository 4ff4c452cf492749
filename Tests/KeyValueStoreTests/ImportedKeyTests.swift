import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Keys that keep the create revision and version of another store")
struct ImportedKeyTests {
  private func store(level: FeatureLevel = .newest) -> Store {
    var store = Store()
    store.raise(to: level)
    store.apply(.raiseRevision(Revision(1000)))
    return store
  }

  private func put(_ key: String, created: UInt64, version: UInt64) -> Command.Operation {
    var put = Put(key: bytes(key), value: [])
    put.origin = ImportedKeyMetadata(createRevision: Revision(created), version: version)
    return .put(put)
  }

  @Test("later writes continue from the imported version")
  func continued() throws {
    var store = store()
    store.apply(put("a", created: 7, version: 40))
    store.put("a", "")
    let item = try #require(try store.restored().get("a"))
    #expect((item.createRevision.number, item.version, item.modRevision.number) == (7, 41, 1002))
  }

  @Test(
    "an impossible create revision or version is rejected",
    arguments: [(1, 1), (1001, 1), (7, 0), (999, 3)] as [(UInt64, UInt64)])
  func impossible(created: UInt64, version: UInt64) {
    var store = store()
    let result = store.apply(put("a", created: created, version: version))
    #expect(result.outcome == .refused(.futureRevision(current: Revision(1000))))
  }

  @Test("they need level 4, and permission for the whole cluster")
  func restricted() {
    var store = store(level: FeatureLevel(3))
    let operation = put("a", created: 7, version: 1)
    #expect(store.apply(operation).outcome == .refused(.malformed))
    #expect(operation.hasAccess { if case .cluster = $0 { true } else { false } })
  }

  @Test(
    "history stays correct across imports, compactions and snapshots",
    arguments: 1...4 as ClosedRange<UInt64>)
  func history(seed: UInt64) throws {
    var (store, random) = (store(), SeededRandom(seed: seed))
    var states: [Revision: [KeyValue]] = [:]
    for _ in 0..<400 {
      let key = "\(random.next() % 3)"
      switch random.next() % 8 {
      case 0, 1: store.put(key, "")
      case 2, 3: store.delete(.key(bytes(key)))
      case 4: store.apply(.compact(Revision(store.revision.number - random.next() % 9)))
      case _: store.apply(put(key, created: 2 + random.next() % 9, version: 1 + random.next() % 3))
      }
      states[store.revision] = try store.read(RangeQuery(range: .all)).items
      if random.next() % 5 == 0 { store = try store.restored() }
      try #require(store.checkInvariants())
      for (revision, items) in states where revision >= store.oldestRevision {
        try #require(try store.read(RangeQuery(range: .all, revision: revision)).items == items)
      }
    }
  }
}
