internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import Properties

/// Reads counters and increments them with compare-and-set.
struct CounterWorkload: Workload {
  let property = ConsistencyProperty.counter
  private static let keys = (0..<6).map { "c/\($0)" }

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let key = Self.keys.pick(&random)
    guard random.chance(1, in: 2) else { return await RegisterWorkload.read(key, client) }
    let amount = Int64(1 + random.below(5))
    return await client.record("add", key: .text(key), .integer(amount)) {
      () throws(ClientError) in
      for _ in 0..<Limits.optimisticAttempts {
        let (text, revision) = try await client.store.versioned(key)
        let sum = (text.flatMap { Int64($0) } ?? 0) + amount
        if try await client.store.compareAndSet(key, "\(sum)", if: revision) { return .ok(nil) }
      }
      return .contended
    }
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    Self.keys.map { key in { await RegisterWorkload.read(key, $0) } }
  }
}
