internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Histories
internal import KeyValueClient
internal import Properties

/// Increments counters by reading and then writing them, with a distributed lock as the only
/// protection. An increment would be lost if two clients held the lock at once, or if a write
/// succeeded after the lock expired.
struct LockWorkload: Workload {
  let property = ConsistencyProperty.counter
  private static let keys = (0..<3).map { "n/\($0)" }

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let key = Self.keys.pick(&random)
    guard random.chance(2, in: 3) else { return await RegisterWorkload.read(key, client) }
    return await client.record("add", key: .text(key), .integer(1)) { () throws(ClientError) in
      guard let lock = try await Self.lock(key, client) else { return .contended }
      do throws(ClientError) {
        let number = try await client.store.text(key).flatMap { Int64($0) } ?? 0
        try await client.store.put(key, "\(number + 1)", holding: lock.proof)
      } catch {
        try? await lock.release()
        guard error.code == .lockLost else { throw error }
        return .contended
      }
      try? await lock.release()
      return .ok(nil)
    }
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] {
    Self.keys.map { key in { await RegisterWorkload.read(key, $0) } }
  }

  /// Acquires the counter's lock, or returns nil if another client holds it. Errors are marked as
  /// not applied, because the counter has not been written yet.
  private static func lock(
    _ key: String, _ client: WorkloadClient
  ) async throws(ClientError) -> HeldLock? {
    do throws(ClientError) {
      return try await client.store.lock(
        "lock of \(key)", LockRequest(timeToLive: .seconds(2), wait: .seconds(1)))
    } catch {
      if [.locked, .leaseNotFound].contains(error.code) { return nil }
      throw ClientError(error.code, error.message, outcome: .notApplied, retryable: true)
    }
  }
}
