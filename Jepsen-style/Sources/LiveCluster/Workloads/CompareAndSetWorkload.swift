internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import Properties

/// Writes that are conditional on the revision that the client last read.
///
/// Each value is written only once, so comparing revisions is equivalent to comparing values: a
/// failed condition proves that the key no longer held the value read.
struct CompareAndSetWorkload: Workload {
  let property = ConsistencyProperty.register
  private let keySet = RotatingKeySet("s", width: 5, lifetime: 1000)

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let key = keySet.keys().pick(&random)
    var seen: (text: String?, revision: Revision)?
    let isRead = await client.record("read", key: .text(key)) { () throws(ClientError) in
      let found = try await client.store.versioned(key)
      seen = found
      return .ok(HistoryValue(number: found.text))
    }
    guard isRead, let seen, random.chance(3, in: 4) else { return isRead }
    let value = keySet.nextValue()
    let pair: [HistoryValue] = [HistoryValue(number: seen.text), .integer(value)]
    return await client.record("cas", key: .text(key), .list(pair)) { () throws(ClientError) in
      let isDone = try await client.store.compareAndSet(key, "\(value)", if: seen.revision)
      return .ok(isDone ? nil : .boolean(false))
    }
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    keySet.groups.flatMap { $0 }.map { key in { await RegisterWorkload.read(key, $0) } }
  }
}
