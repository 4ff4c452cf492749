import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Revisions and IDs after a restore")
struct RestoredRevisionTests {
  private static let second: UInt32 = 1_798_000_000

  private func sample() -> Store {
    var store = Store(bulkDeleteThreshold: 3)
    for number in 0..<20 { store.put("k\(number % 7)", "\(number)") }
    store.delete(.key(bytes("k3")))
    store.delete(.prefix(bytes("k")))
    for number in 0..<5 { store.put("k\(number)", "\(number)") }
    return store
  }

  @Test("revisions are never reused, however often one backup is restored")
  func revisionsAreNotReused() throws {
    let backup = sample()
    var issued = Set<UInt64>()
    for second in Self.second..<Self.second + 3 {
      var store = try backup.restored()
      store.resume(at: second)
      for number in 0..<50 {
        let revision = store.put("new", "\(number)").revision.number
        #expect(issued.insert(revision).inserted && revision > backup.revision.number)
        #expect(revision < 1 << 53)
      }
    }
    #expect(issued.min().map { $0 > backup.revision.number + 1_000_000_000 } == true)
  }

  @Test("the revision jumps even if it is ahead of the clock, and never overflows")
  func wrongClock() {
    var store = sample()
    store.resume(at: Self.second)
    let before = store.revision.number
    store.resume(at: Self.second - 1000)
    #expect(store.revision.number > before + 1_000_000)
    store.contents.revision = Revision(.max - 1)
    store.resume(at: Self.second)
    #expect(store.revision == Revision(.max - 1))
  }

  @Test("keys keep their revisions; what was before is compacted, for reads and for watches")
  func history() throws {
    let backup = sample()
    var store = backup
    store.resume(at: Self.second)
    let all = RangeQuery(range: .all)
    #expect(try store.read(all).items == backup.read(all).items)
    let start = store.revision
    #expect(throws: StoreRejection.compacted(oldest: start)) { try store.get("k1", at: 20) }
    #expect(throws: StoreRejection.compacted(oldest: start)) {
      try store.changes(after: WatchPosition(backup.revision), WatchQuery(range: .all))
    }
    store.put("k1", "after")
    let changes = try store.changes(after: WatchPosition(start), WatchQuery(range: .all))
    #expect(changes.revisions.map(\.revision) == [start.next])
    #expect(try store.get("k1", at: start.number)?.value == bytes("1"))
    let (old, new) = (try backup.get("k1"), try store.get("k1"))
    #expect(new?.version == 2 && new?.createRevision == old?.createRevision)
  }

  @Test("a restored store can be snapshotted and compacted")
  func snapshot() throws {
    var store = sample()
    store.resume(at: Self.second)
    var other = try store.restored()
    for _ in 0..<100 {
      store.put("k1", "x")
      other.put("k1", "x")
    }
    #expect(other.stateHash == store.stateHash && store.checkInvariants())
    #expect(try store.restored().stateHash == store.stateHash)
    #expect(store.statistics.historyRecords <= 100)
  }

  @Test("lease and session IDs are not reused after a restore")
  func idsAreNotReused() throws {
    let backup = sample()
    var issued: [UInt64] = []
    for second in [nil, Self.second, Self.second + 1] {
      var store = backup
      if let second { store.resume(at: second) }
      for _ in 0..<20 {
        if case .lease(let lease) = store.apply(.lease(.grant(id: nil, timeToLive: 9000))).outcome {
          issued.append(lease.id.number)
        }
        if case .session(let id) = store.apply(.session(.open(timeToLive: 9000))).outcome {
          issued.append(id)
        }
      }
    }
    #expect(issued.count == 120 && Set(issued).count == 120 && issued.allSatisfy { $0 < 1 << 53 })
  }

  @Test("a revision bump never lowers the revision, and invalidates earlier watches")
  func raised() throws {
    var store = sample()
    let before = store.revision
    #expect(store.raise(to: Revision(3)).revision == before)
    #expect(store.raise(to: Revision(.max)).outcome == .refused(.futureRevision(current: before)))
    #expect(store.raise(to: Revision(5000)).revision == Revision(5000))
    #expect(store.put("k1", "new").revision == Revision(5001))
    #expect(throws: StoreRejection.self) {
      try store.changes(after: WatchPosition(before), WatchQuery(range: .all))
    }
    #expect(try store.restored().stateHash == store.stateHash)
  }
}
