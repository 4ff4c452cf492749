import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("The lease of a put with a time to live")
struct ImplicitLeaseTests {
  private var store = Store(bulkDeleteThreshold: 2)

  private var leaseCount: Int { store.leases(after: nil).leases.count }

  @discardableResult
  private mutating func put(_ key: String) throws -> LeaseID {
    store.apply(.putFor(Put(key: bytes(key), value: []), timeToLive: 86_400_000))
    return try #require(try store.get(key)?.lease)
  }

  @Test("is revoked when its key is overwritten, from level 4", arguments: [(3, 50), (4, 1)])
  mutating func rewritten(level: UInt8, leases: Int) throws {
    store = Store()
    store.raise(to: FeatureLevel(level))
    for _ in 0..<50 { try put("heartbeat") }
    #expect(leaseCount == leases)
  }

  @Test("is revoked when its key is deleted, singly or in bulk, also after a snapshot")
  mutating func deleted() throws {
    for key in ["a", "b1", "b2", "b3", "c"] { try put(key) }
    store = try store.restored()
    store.delete(.key(bytes("a")))
    #expect(leaseCount == 4)
    store.delete(.prefix(bytes("b")))
    #expect(leaseCount == 1)
    store.put("c", "stays")
    #expect(leaseCount == 0 && !store.hasLeasesDue(at: .max / 2))
  }

  @Test("is kept when a transaction moves it to another key")
  mutating func shared() throws {
    let lease = try put("a")
    let steps: [Transaction.Step] = [
      .delete(Delete(range: .key(bytes("a")))), .put(Put(key: bytes("b"), value: [], lease: lease)),
    ]
    store.apply(.transaction(Transaction(compare: [], success: steps, failure: [])))
    #expect(leaseCount == 1)
    store.delete(.key(bytes("b")))
    #expect(leaseCount == 0)
  }

  @Test("an explicitly granted lease is kept without keys")
  mutating func granted() throws {
    try put("other")
    store.apply(.lease(.grant(id: LeaseID(7), timeToLive: 1000)))
    store.apply(.put(Put(key: bytes("a"), value: [], lease: LeaseID(7))))
    store.delete(.key(bytes("a")))
    #expect(store.lease(LeaseID(7)) != nil)
  }
}
