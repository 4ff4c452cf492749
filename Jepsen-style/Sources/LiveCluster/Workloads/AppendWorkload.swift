internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import KeyValueClient
internal import Properties

/// Transactions that append to lists and read whole lists. A list is stored as space-separated
/// text.
struct AppendWorkload: Workload {
  enum ListOperation {
    case read(String)
    case append(String, Int64)
  }

  private struct ReadResult {
    let list: String?
    let revision: Revision
  }

  let property = ConsistencyProperty.listAppend
  private let keySet = RotatingKeySet("a", width: 4, lifetime: 300)

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let keys = keySet.keys().shuffled(&random).prefix(1 + Int(random.below(3)))
    return await run(
      keys.map { random.chance(1, in: 2) ? .read($0) : .append($0, keySet.nextValue()) }, client)
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    keySet.groups.map { group in { await self.run(group.map { .read($0) }, $0) } }
  }

  private func run(_ operations: [ListOperation], _ client: WorkloadClient) async -> Bool {
    await client.record("txn", .list(operations.map { $0.history(nil) })) {
      () throws(ClientError) in
      for _ in 0..<Limits.optimisticAttempts {
        let seen = try await read(operations, client)
        guard try await commit(operations, seen, client) else { continue }
        return .ok(.list(zip(operations, seen).map { $0.history($1.list) }))
      }
      return .contended
    }
  }

  private func read(_ operations: [ListOperation], _ client: WorkloadClient)
    async throws(ClientError) -> [ReadResult]
  {
    // Use a plain read for one key and a transaction for several, to cover both code paths.
    if operations.count == 1 {
      let (list, revision) = try await client.store.versioned(operations[0].key)
      return [ReadResult(list: list, revision: revision)]
    }
    let steps = operations.map { Transaction.Step.range(RangeQuery(range: $0.range)) }
    let response: TransactionResult
    do throws(ClientError) {
      let transaction = Transaction(compare: [], success: steps, failure: [])
      response = try await client.store.transact(transaction, ifUnknown: .sendAgain).result
    } catch {
      // Report the error as not applied, because a read-only transaction changes nothing even if it
      // was executed.
      throw ClientError(error.code, error.message, outcome: .notApplied, retryable: true)
    }
    return response.steps.map { step in
      guard case .range(let found) = step, let item = found.items.first else {
        return ReadResult(list: nil, revision: Revision(0))
      }
      return ReadResult(list: item.text, revision: item.modRevision)
    }
  }

  private func commit(
    _ operations: [ListOperation], _ seen: [ReadResult], _ client: WorkloadClient
  ) async throws(ClientError) -> Bool {
    var transaction = Transaction(compare: [], success: [], failure: [])
    for (operation, seen) in zip(operations, seen) {
      transaction.compare.append(
        Comparison(range: operation.range, relation: .equal, target: .modRevision(seen.revision)))
      guard case .append(let key, let element) = operation else { continue }
      let list = (seen.list.map { $0 + " " } ?? "") + "\(element)"
      transaction.success.append(
        .put(Put(key: Array(key.utf8)[...], value: Array(list.utf8)[...])))
    }
    guard !transaction.success.isEmpty else { return true }
    return try await client.store.transact(transaction).result.succeeded
  }
}

extension AppendWorkload.ListOperation {
  fileprivate var key: String {
    switch self {
    case .read(let key), .append(let key, _): key
    }
  }

  fileprivate var range: KeyRange { .key(Array(key.utf8)[...]) }

  /// Encodes the operation for the history as `[name key value]`. For a read, `list` is the stored
  /// text.
  fileprivate func history(_ list: String?) -> HistoryValue {
    switch self {
    case .append(let key, let element): .list([.text("append"), .text(key), .integer(element)])
    case .read(let key):
      .list([
        .text("r"), .text(key),
        list.map { .list($0.split(separator: " ").map { HistoryValue(number: String($0)) }) }
          ?? .null,
      ])
    }
  }
}
