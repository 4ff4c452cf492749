import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("What a transaction may scan")
final class TransactionLimitTests {
  private var store = Store()
  private let tooManyVersions = CommandResult.Outcome.refused(.comparesTooMuch(limit: 1_000_000))
  private let tooManyKeys = CommandResult.Outcome.refused(.comparesTooMuch(limit: 3_000_000))

  private func reads(_ count: Int, of range: KeyRange, at revision: Revision) -> Transaction {
    let read = Transaction.Step.range(RangeQuery(range: range, revision: revision, limit: 1))
    return Transaction(compare: [], success: Array(repeating: read, count: count), failure: [])
  }

  private func isAccepted(_ transaction: Transaction) -> Bool {
    if case .transaction = store.apply(.transaction(transaction)).outcome { true } else { false }
  }

  @Test("from level 5 the versions of the keys that are read count, and no others")
  func versions() {
    store.raise(to: FeatureLevel(4))
    store.put("cold", "")
    let old = store.revision
    for _ in 0..<1001 { store.put("hot", "") }
    let hot = reads(1000, of: .key(bytes("hot")), at: old)
    #expect(isAccepted(hot))
    #expect(store.evaluate(hot).outcome == tooManyVersions)
    store.raise(to: .newest)
    #expect(store.apply(.transaction(hot)).outcome == tooManyVersions)
    #expect(isAccepted(reads(1000, of: .key(bytes("cold")), at: old)))
    #expect(isAccepted(Transaction(compare: [], success: [], failure: hot.success)))
  }

  @Test("the limit is the same during compaction, after it, and after a restore")
  func boundary() throws {
    store.raise(to: .newest)
    for _ in 0..<300 { store.put("hot", "") }
    let old = store.revision
    for _ in 0..<500 {
      store.delete(.all)
      store.put("hot", "")
    }
    store.tombstoneLimit = 0
    store.delete(.all)
    store.apply(.compact(old))
    for step in 0..<3 {
      if step == 1 { store = try store.restored() }
      if step == 2 { store.idle(300) }
      #expect(throws: Never.self) {
        try store.contents.plan(reads(1000, of: .all, at: old), limitsOf: .newest)
      }
      #expect(store.evaluate(reads(1001, of: .all, at: old)).outcome == tooManyVersions)
    }
  }

  @Test("keys that were deleted before the revision count, because the read must pass them")
  func tombstones() {
    store.raise(to: .newest)
    store.tombstoneLimit = .max
    for key in 0..<3001 { store.put("\(key)", "") }
    store.delete(.all)
    store.put("z", "")
    var transaction = reads(1000, of: .all, at: store.revision)
    #expect(isAccepted(transaction))
    transaction.success.insert(.put(Put(key: [0], value: [])), at: 0)
    #expect(store.isScan(transaction))
    #expect(store.apply(.transaction(transaction)).outcome == tooManyKeys)
  }

  @Test("a large compared value counts as several keys")
  func values() {
    store.raise(to: .newest)
    let value = String(repeating: "v", count: 5120)
    for key in 0..<300 { store.put("\(key)", value) }
    func comparing(with operand: String) -> Transaction {
      let one = Comparison(range: .all, relation: .less, target: .value(bytes(operand)))
      return Transaction(compare: Array(repeating: one, count: 1000), success: [], failure: [])
    }
    #expect(isAccepted(comparing(with: "v")))
    #expect(store.evaluate(comparing(with: value)).outcome == tooManyKeys)
  }
}
