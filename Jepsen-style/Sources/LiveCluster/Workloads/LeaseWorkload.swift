internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Histories
internal import KeyValueClient
internal import Properties
internal import Synchronization

/// Attaches keys to leases, renews the leases a few times and lets them expire. A key must exist
/// for the full TTL after the last renewal was sent, and must be deleted soon after the TTL ends.
final class LeaseWorkload: Workload {
  /// The history checker verifies only the puts, which it treats as additions to a set. This class
  /// checks lease expiry times itself.
  let property = ConsistencyProperty.set
  private let keySet = RotatingKeySet("e", width: 1, lifetime: 1_000_000)
  private let violations = Mutex<[String]>([])
  private let tally = Mutex(LiveExemptionTally())

  var exemptions: LiveExemptionTally { tally.withLock { $0 } }

  var problems: [String] {
    let sawExpiry = exemptions.opportunities[.leaseExpiryAfterOutage] > 0
    return violations.withLock { $0 } + (sawExpiry ? [] : ["no lease was seen to expire"])
  }

  func finalReads() -> [@Sendable (WorkloadClient) async -> Bool] { [] }

  func performOperation(_ client: WorkloadClient, _ random: inout SeededRandom) async -> Bool {
    let value = keySet.nextValue()
    let timeToLive = Duration.milliseconds(1000 + random.below(1500))
    let renewals = Int(random.below(4))
    var timing = LeaseTiming(key: "e/\(value)", timeToLive: timeToLive, sent: .now, responded: .now)
    var lease: LeaseID?
    let isPut = await client.record("add", key: .text("e"), .integer(value)) {
      () throws(ClientError) in
      let id = try await client.store.grantLease(timeToLive).id
      timing.responded = .now
      do throws(ClientError) {
        try await client.store.put(timing.key, "x", lease: id, ifUnknown: .sendAgain)
        lease = id
      } catch {
        // A missing lease is legitimate here if the put took longer than the lease's TTL.
        guard error.code == .leaseNotFound else { throw error }
        checkNotEarly(timing, endedBy: .now)
        return .contended
      }
      return .ok(nil)
    }
    guard let lease else { return isPut }
    for _ in 0..<renewals {
      try? await Task.sleep(for: timeToLive / 2)
      guard await renew(lease, &timing, client.store) else { return isPut }
    }
    await awaitExpiry(timing, client.store)
    return isPut
  }

  /// Renews the lease and updates `timing`. Returns false if the lease has expired.
  private func renew(_ lease: LeaseID, _ timing: inout LeaseTiming, _ store: KeyValueClient) async
    -> Bool
  {
    let sent = ContinuousClock.now
    do throws(ClientError) {
      try await store.renewLease(lease)
      (timing.sent, timing.responded) = (sent, .now)
      return true
    } catch {
      if error.code != .leaseNotFound {
        // The renewal may have been applied despite the error.
        timing.responded = .now
        return true
      }
      checkNotEarly(timing, endedBy: .now)
      return false
    }
  }

  /// Polls until the leased key is deleted. Time spent in slow or failed requests does not count
  /// toward the expiry deadline, because the cluster may have had no leader to expire the lease.
  private func awaitExpiry(_ timing: LeaseTiming, _ store: KeyValueClient) async {
    var (downtime, isOverdue) = (Duration.zero, false)
    while true {
      let requestTime = ContinuousClock.now
      let isPresent = await exists(timing.key, store)
      let span = ContinuousClock.now - requestTime
      if isPresent == nil || span > .milliseconds(100) { downtime += span + Self.pause }
      if isPresent == false {
        tally.withLock { $0.record(.leaseExpiryAfterOutage, if: isOverdue) }
        return checkNotEarly(timing, endedBy: .now)
      }
      let late = requestTime - timing.responded - timing.timeToLive
      if isPresent == true, late > Self.expiryTolerance {
        isOverdue = true
        if late - downtime > Self.expiryTolerance {
          return recordViolation("\(timing.key) lives \(late - downtime) too long")
        }
      }
      guard downtime < .seconds(60) else {
        return recordViolation("\(timing.key) could not be read for \(downtime)")
      }
      try? await Task.sleep(for: Self.pause)
    }
  }

  /// Returns whether the key exists, or nil if the request fails.
  private func exists(_ key: String, _ store: KeyValueClient) async -> Bool? {
    do throws(ClientError) { return try await store.text(key) != nil } catch { return nil }
  }

  private static let pause = Duration.milliseconds(50)
  /// The maximum time that a key may outlive its lease: the guaranteed one second, plus one second
  /// for a busy test machine.
  private static let expiryTolerance = Duration.seconds(2)

  private func checkNotEarly(_ timing: LeaseTiming, endedBy end: ContinuousClock.Instant) {
    let remaining = timing.sent + timing.timeToLive - end
    if remaining > .zero { recordViolation("\(timing.key) ended \(remaining) early") }
  }

  private func recordViolation(_ message: String) {
    violations.withLock { if $0.count < 16 { $0.append(message) } }
  }

  private struct LeaseTiming {
    let key: String
    let timeToLive: Duration
    /// When the last acknowledged renewal was sent.
    var sent: ContinuousClock.Instant
    /// The completion time of the latest renewal request that succeeded or had an unknown outcome.
    var responded: ContinuousClock.Instant
  }
}
