internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import KeyValueClient
internal import Properties
internal import Synchronization

/// Transactions of reads, writes and conditions over several keys.
final class TransactionWorkload: Workload {
  /// A read, write or comparison within a transaction.
  enum KeyOperation {
    case read(String)
    case write(String, Int64)
    case equal(String, Int64)
  }

  let property = ConsistencyProperty.transactions
  private let keySet = RotatingKeySet("t", width: 4, lifetime: 400)
  /// The last value read for each key, used to build comparisons that sometimes succeed.
  private let seen = Mutex<[String: Int64]>([:])

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let keys = keySet.keys().shuffled(&random).prefix(2 + Int(random.below(2)))
    var operations: [KeyOperation] = []
    if random.chance(1, in: 4), let value = seen.withLock({ $0[keys[0]] }) {
      operations.append(.equal(keys[0], value))
    }
    for key in keys {
      operations.append(random.chance(1, in: 2) ? .read(key) : .write(key, keySet.nextValue()))
    }
    return await run(operations, client)
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    keySet.groups.map { group in { await self.run(group.map { .read($0) }, $0) } }
  }

  private func run(_ operations: [KeyOperation], _ client: WorkloadClient) async -> Bool {
    await client.record("txn", .list(operations.map { $0.history(.null) })) {
      () throws(ClientError) in
      let response = try await client.store.transact(Self.transaction(operations))
      guard response.result.succeeded else { return .ok(.boolean(false)) }
      var steps = response.result.steps[...]
      var result: [HistoryValue] = []
      for operation in operations {
        var value = HistoryValue.null
        // Skip comparisons, because the transaction response contains results only for reads and
        // writes.
        if case .equal = operation {
        } else if case .range(let found)? = steps.popFirst() {
          value = HistoryValue(number: found.items.first?.text)
        }
        if case .read(let key) = operation, let number = value.integer {
          seen.withLock { $0[key] = number }
        }
        result.append(operation.history(value))
      }
      return .ok(.list(result))
    }
  }

  private static func transaction(_ operations: [KeyOperation]) -> Transaction {
    var transaction = Transaction(compare: [], success: [], failure: [])
    for operation in operations {
      switch operation {
      case .read(let key):
        transaction.success.append(.range(RangeQuery(range: .key(Array(key.utf8)[...]))))
      case .write(let key, let value):
        transaction.success.append(
          .put(Put(key: Array(key.utf8)[...], value: Array("\(value)".utf8)[...])))
      case .equal(let key, let value):
        transaction.compare.append(
          Comparison(
            range: .key(Array(key.utf8)[...]), relation: .equal,
            target: .value(Array("\(value)".utf8)[...])))
      }
    }
    return transaction
  }
}

extension TransactionWorkload.KeyOperation {
  /// Encodes the operation for the history as `[name key value]`. `read` is the value that a read
  /// returned.
  fileprivate func history(_ read: HistoryValue) -> HistoryValue {
    switch self {
    case .read(let key): .list([.text("r"), .text(key), read])
    case .write(let key, let value): .list([.text("w"), .text(key), .integer(value)])
    case .equal(let key, let value): .list([.text("eq"), .text(key), .integer(value)])
    }
  }
}
