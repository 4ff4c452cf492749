internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import Properties

/// Writes and reads of single keys.
struct RegisterWorkload: Workload {
  let property = ConsistencyProperty.register
  private let keySet = RotatingKeySet("r", width: 5, lifetime: 1500)

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let key = keySet.keys().pick(&random)
    guard random.chance(2, in: 5) else { return await Self.read(key, client) }
    let value = keySet.nextValue()
    return await client.record("write", key: .text(key), .integer(value)) {
      () throws(ClientError) in
      try await client.store.write(key, "\(value)")
      return .ok(nil)
    }
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    keySet.groups.flatMap { $0 }.map { key in { await Self.read(key, $0) } }
  }

  static func read(_ key: String, _ client: WorkloadClient) async -> Bool {
    await client.record("read", key: .text(key)) { () throws(ClientError) in
      .ok(HistoryValue(number: try await client.store.text(key)))
    }
  }
}
