import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Finding the head of a lock's queue")
struct LockSearchTests {
  private func query(_ selection: RangeQuery.Selection) -> RangeQuery {
    var query = RangeQuery(range: .prefix(bytes("l/")))
    query.selection = selection
    return query
  }

  @Test("each holder is found within five leaves, however many wait", arguments: [500, 5000])
  func draining(waiters: Int) throws {
    var store = Store()
    store.raise(to: .newest)
    for neighbor in ["a", "z"] { store.put(neighbor, "") }
    let tokens = (0..<waiters).map { store.put("l/\($0 * 7919 % waiters)", "").revision }
    // One leaf for each node on the paths to the range's two ends.
    let bound = 5 * BTreeNode.capacity
    for (position, token) in tokens.prefix(500).enumerated() {
      if position == 250 { store = try store.restored() }
      let lock = LockGuard(name: bytes("l"), token: token)
      #expect(store.contents.visitCount(of: lock, limit: .max) <= bound)
      let (record, isComplete) = store.contents.oldestKey(of: query(.oldest), limit: bound)
      #expect(isComplete && record?.createRevision == token.number)
      #expect(!store.contents.isHeld(LockGuard(name: lock.name, token: token.next)))
      #expect(store.apply(.release(lock)).outcome == .deleted(count: 1, previous: []))
    }
    #expect(store.checkInvariants())
  }

  @Test("a search that must skip many nested locks leaves the event loop")
  func nested() throws {
    var store = Store()
    #expect(try store.read(query(.oldest)).items.isEmpty)
    for key in 0..<2000 { store.put("l/inner/\(key)", "") }
    let puts = ["l/z", "l/a"].map { Transaction.Step.put(Put(key: bytes($0), value: [])) }
    store.apply(.transaction(Transaction(compare: [], success: puts, failure: [])))
    #expect(!store.isScan(query(.oldest)) && store.isScan(query(.oldestDirectChild)))
    #expect(try store.read(query(.oldest)).items.map(\.key) == [bytes("l/inner/0")])
    #expect(try store.read(query(.oldestDirectChild)).items.map(\.key) == [bytes("l/a")])
  }
}
