import BinaryCodec
import ClientProtocol
import RaftTypes
import Testing

@testable import KeyValueStore

@Suite("Work budget for applying entries")
struct EntryApplyBudgetTests {
  /// Returns a store with `keys` keys prefixed `k`, half of them on lease 1, and as many waiters
  /// for lock `l`.
  private func store(keys: Int, level: FeatureLevel = .newest) -> Store {
    var store = Store()
    store.raise(to: level)
    store.apply(.lease(.grant(id: LeaseID(1), timeToLive: 1000)))
    for key in 0..<keys {
      store.apply(
        .put(Put(key: bytes("k\(key)"), value: [], lease: key % 2 == 0 ? LeaseID(1) : nil)))
      store.put("l/\(String(key, radix: 16))", "")
    }
    return store
  }

  private static func transaction(
    _ compare: [Comparison] = [], _ steps: [Transaction.Step] = []
  ) -> Command {
    let put = Transaction.Step.put(Put(key: bytes("x"), value: []))
    return Command(.transaction(Transaction(compare: compare, success: steps + [put], failure: [])))
  }

  private static let keys = KeyRange.prefix(bytes("k"))
  private static let past = RangeQuery(range: keys, revision: Revision(1), content: .countOnly)
  private static let growing = [
    Command(.lease(.revoke(LeaseID(1)))), Command(.lease(.pass(clock: 9000, ended: [LeaseID(1)]))),
    Command(.delete(Delete(range: keys, wantsPrevious: true))),
    Command(
      .put(Put(key: bytes("x"), value: [])),
      lock: LockGuard(name: bytes("l"), token: Revision(9000))),
    transaction([Comparison(range: keys, relation: .equal, target: .version(1))]),
    transaction([], [.range(past)]), transaction([], [.range(RangeQuery(range: keys))]),
  ]

  private func entry(_ command: Command, for store: Store) -> Entry {
    Entry(
      position: LogPosition(term: Term(1), index: store.appliedIndex.next),
      logTime: store.appliedTime, payload: .command(command.encoded()[...]))
  }

  @Test(
    "a command fits the budget on a small store but not on one ten times larger", arguments: growing
  )
  func growth(command: Command) {
    var (small, large) = (store(keys: 400), store(keys: 4000))
    let limit = if case .delete = command.operation { 500 } else { 220 }
    var (budget, unbounded) = (EntryApplyBudget(limit), small)
    let expected = unbounded.apply(entry(command, for: unbounded))
    guard case .applied(let result) = small.apply(entry(command, for: small), within: &budget)
    else {
      Issue.record("too large")
      return
    }
    #expect(result == expected && small.stateHash == unbounded.stateHash)
    let hash = large.stateHash
    budget = EntryApplyBudget(limit)
    if case .applied = large.apply(entry(command, for: large), within: &budget) {
      Issue.record("applied")
    }
    #expect(large.stateHash == hash)
  }

  @Test("small entries use the budget up")
  func spent() {
    var (store, budget, count) = (store(keys: 0), EntryApplyBudget(100), 0)
    while !budget.isExhausted {
      _ = store.apply(
        entry(Command(.put(Put(key: bytes("a"), value: []))), for: store), within: &budget)
      count += 1
    }
    #expect(count == 100)
  }

  @Test("from level 4, ranges at old revisions count against a transaction's limit")
  func pastRanges() {
    let command = Self.transaction([], Array(repeating: .range(Self.past), count: 1000))
    var (old, new) = (
      store(keys: 3001, level: FeatureLevel(3)), store(keys: 3001, level: FeatureLevel(4))
    )
    let revision = new.revision
    #expect(new.apply(command.operation).outcome == .refused(.comparesTooMuch(limit: 3_000_000)))
    #expect(new.revision == revision)
    #expect(old.apply(command.operation).revision == revision.next)
  }

  @Test("a read-only transaction has the result that it would have in the log", arguments: 1...3)
  func readOnly(seed: Int) {
    var store = Store(bulkDeleteThreshold: 3)
    var random = CommandGenerator(seed: UInt64(seed), keys: 20)
    func reads(_ transaction: Transaction) -> Transaction {
      func keep(_ step: Transaction.Step) -> Transaction.Step? {
        switch step {
        case .put, .delete: nil
        case .range: step
        case .transaction(let nested): .transaction(reads(nested))
        }
      }
      return Transaction(
        compare: transaction.compare, success: transaction.success.compactMap(keep),
        failure: transaction.failure.compactMap(keep))
    }
    for _ in 0..<1000 {
      let operation = random.operation(near: store.revision.number)
      store.apply(operation)
      guard case .transaction(let transaction) = operation else { continue }
      let found = store.evaluate(reads(transaction))
      #expect(store.apply(.transaction(reads(transaction))) == found)
    }
  }
}
