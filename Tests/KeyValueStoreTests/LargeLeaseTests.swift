import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Many leases, and leases of many keys")
struct LargeLeaseTests {
  private var store = Store(bulkDeleteThreshold: 3)

  private mutating func grant(_ lease: UInt64, keys: [String] = []) {
    _ = store.apply(.lease(.grant(id: LeaseID(lease), timeToLive: 1000)))
    for key in keys {
      _ = store.apply(.put(Put(key: bytes(key), value: [], lease: LeaseID(lease))))
    }
  }

  private func keys(of lease: UInt64) -> [Bytes]? {
    if case .lease(let view, _)? = store.lease(LeaseID(lease)) { view.keys } else { nil }
  }

  @Test("adjacent keys are deleted in bulk, with a watch event for each")
  mutating func bulkDeletion() throws {
    grant(1, keys: (1000..<2000).map { "k\($0)" })
    _ = store.put("k1500", "stays")
    let before = store.revision
    _ = store.apply(.lease(.revoke(LeaseID(1))))
    #expect(store.contents.tombstones.isEmpty)
    #expect(try store.read(RangeQuery(range: .all)).items.map(\.key) == [bytes("k1500")])
    let page = try store.changes(after: WatchPosition(before), WatchQuery(range: .all))
    #expect(page.revisions.map(\.events.count) == [999])
  }

  @Test("keys that were deleted by their prefix are not listed, and leave no trace in memory")
  mutating func deletedKeys() {
    grant(1, keys: (10..<20).map { "k\($0)" })
    _ = store.delete(.prefix(bytes("k")))
    grant(1, keys: ["k19"])
    #expect(keys(of: 1) == [bytes("k19")])
    _ = store.apply(.compact(store.revision))
    store.idle(20)
    #expect(store.contents.leases.firstAttached(to: LeaseID(1), from: []) == Array("k19".utf8))
  }

  @Test("simultaneous expiries are spread over several entries", arguments: [0, 1, 500])
  mutating func simultaneousExpiry(keys: Int) {
    let count = 30_000 / (keys + 1)
    for lease in 1...count { grant(UInt64(lease), keys: (0..<keys).map { "\(lease)/\($0)" }) }
    repeat {
      let due = store.leasesDue(at: 2000)
      #expect(due.count * (keys + 1) <= Limits.leaseExpiryBatch + keys)
      _ = store.apply(.lease(.pass(clock: 2000, ended: due)))
    } while store.hasLeasesDue(at: 2000)
    #expect(store.leaseClock == nil)
    #expect(store.statistics.keys == 0)
  }

  @Test(
    "a store restored from a snapshot revokes a lease identically",
    arguments: 1...20 as ClosedRange<UInt64>)
  mutating func revokeAfterRestore(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    for _ in 0..<100 {
      let (lease, first) = (random.next() % 3 + 1, random.next() % 60 + 10)
      grant(lease, keys: (first...first + random.next() % 9).map { "\($0)" })
      if random.next() % 3 == 0 { _ = store.delete(.prefix(bytes("\(random.next() % 8)"))) }
      if random.next() % 9 == 0 { _ = store.apply(.compact(store.revision)) }
      let all = try store.read(RangeQuery(range: .all)).items
      #expect(keys(of: lease) == all.filter { $0.lease == LeaseID(lease) }.map(\.key))
      guard random.next() % 5 == 0 else { continue }
      var other = try store.restored()
      _ = store.apply(.lease(.revoke(LeaseID(lease))))
      _ = other.apply(.lease(.revoke(LeaseID(lease))))
      #expect(other.stateHash == store.stateHash)
      let remaining = try store.read(RangeQuery(range: .all)).items
      #expect(remaining == all.filter { $0.lease != LeaseID(lease) })
      #expect(store.checkInvariants())
    }
  }
}
