public import ClientProtocol
internal import Synchronization

/// A lease that is renewed in the background for as long as this object exists, and that reports
/// its loss immediately.
///
///     let lease = try await client.holdLease(.seconds(10))
///     try await client.put("workers/7", "here", lease: lease.id)
///
/// If the object is released without `revoke`, the lease expires after its TTL.
public final class HeldLease: Sendable {
  public let id: LeaseID
  /// How long the lease remains valid after each renewal.
  public let timeToLive: Duration
  private let client: KeyValueClient
  private let expiry: LeaseExpiryTracker
  private let renewals: Task<Void, Never>

  /// - Parameters:
  ///   - sent: when the latest grant or renewal request was sent.
  ///   - lock: the lock that the lease backs. Losing the lock counts as losing the lease.
  init(
    _ id: LeaseID, _ timeToLive: Duration, sent: ContinuousClock.Instant,
    holding lock: LockGuard? = nil, of client: KeyValueClient
  ) {
    self.id = id
    self.timeToLive = timeToLive
    self.client = client
    let expiry = LeaseExpiryTracker(end: sent + timeToLive)
    self.expiry = expiry
    renewals = Task { await client.keepAlive(id, holding: lock, timeToLive, expiry) }
  }

  deinit { renewals.cancel() }

  /// The earliest time at which the lease can expire, regardless of cluster failures. Each renewal
  /// advances it.
  public var end: ContinuousClock.Instant { expiry.end }

  /// Whether the lease is guaranteed not to have expired yet.
  public var isAlive: Bool { expiry.end > .now }

  /// Why the last renewal failed; nil if it succeeded.
  package var renewalError: ClientError? { expiry.renewalError }

  /// Waits until the lease is revoked or expires, or the calling task is canceled.
  public func untilLost() async { await expiry.waitUntilEnded() }

  /// Checks with the cluster, by renewing the lease, whether the lease or `lock` has been lost.
  func wasLost(holding lock: LockGuard) async -> Bool {
    guard isAlive else { return true }
    let end = end
    do throws(ClientError) {
      _ = try await client.renewLease(id, holding: lock)
      return false
    } catch {
      expiry.renewalFailed(error)
      // Report a loss only if the response arrived before the lease's expiry time. A later response
      // proves nothing: the lease may have been valid when this check began and have expired while
      // the request was in flight.
      return [.leaseNotFound, .lockLost].contains(error.code) && .now < end
    }
  }

  /// Ends the lease now, and deletes its keys.
  public func revoke() async throws(ClientError) {
    renewals.cancel()
    expiry.finish()
    do throws(ClientError) {
      try await client.revokeLease(id)
    } catch {
      guard error.code == .leaseNotFound else { throw error }
    }
  }
}

/// Tracks the time until which a lease is known to be valid, and wakes waiters when the lease ends.
final class LeaseExpiryTracker: Sendable {
  private struct State {
    var end: ContinuousClock.Instant
    var hasEnded = false
    var renewalError: ClientError?
    var waiters: [Int: CheckedContinuation<Void, Never>] = [:]
    var lastWaiterID = 0
  }
  private let state: Mutex<State>

  init(end: ContinuousClock.Instant) { state = Mutex(State(end: end)) }

  /// The earliest time at which the lease can expire. Once the lease has ended, this is never later
  /// than the current time.
  var end: ContinuousClock.Instant {
    state.withLock { $0.hasEnded ? Swift.min($0.end, .now) : $0.end }
  }

  /// Records an acknowledged renewal.
  func extend(to end: ContinuousClock.Instant) {
    state.withLock { state in
      state.end = Swift.max(state.end, end)
      state.renewalError = nil
    }
  }

  var renewalError: ClientError? { state.withLock { $0.renewalError } }

  func renewalFailed(_ error: ClientError) { state.withLock { $0.renewalError = error } }

  func finish() {
    let waiters = state.withLock { state in
      state.hasEnded = true
      defer { state.waiters = [:] }
      return state.waiters.values
    }
    for continuation in waiters { continuation.resume() }
  }

  func waitUntilEnded() async {
    let waiterID = state.withLock { state in
      state.lastWaiterID += 1
      return state.lastWaiterID
    }
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let hasEnded = state.withLock { state in
          guard !state.hasEnded, !Task.isCancelled else { return true }
          state.waiters[waiterID] = continuation
          return false
        }
        if hasEnded { continuation.resume() }
      }
    } onCancel: {
      state.withLock { $0.waiters.removeValue(forKey: waiterID) }?.resume()
    }
  }
}

extension KeyValueClient {
  /// Grants a lease and renews it for as long as the returned object is retained.
  public func holdLease(_ timeToLive: Duration) async throws(ClientError) -> HeldLease {
    let sent = ContinuousClock.now
    let lease = try await grantLease(timeToLive)
    return HeldLease(lease.id, lease.duration, sent: sent, of: self)
  }

  /// Renews an existing lease for as long as the returned object is retained.
  public func keepLease(_ id: LeaseID) async throws(ClientError) -> HeldLease {
    let sent = ContinuousClock.now
    return HeldLease(id, try await renewLease(id).duration, sent: sent, of: self)
  }

  /// Renews a lease every third of its TTL until it is lost.
  fileprivate func keepAlive(
    _ id: LeaseID, holding lock: LockGuard?, _ timeToLive: Duration, _ expiry: LeaseExpiryTracker
  ) async {
    await withTaskGroup { group in
      group.addTask { await self.renew(id, holding: lock, timeToLive, expiry) }
      // A separate task waits for the expiry time, because a renewal request may hang for longer
      // than the TTL.
      group.addTask {
        while expiry.end > .now, !Task.isCancelled {
          try? await Task.sleep(until: expiry.end, clock: .continuous)
        }
      }
      await group.next()
      if !Task.isCancelled { expiry.finish() }
      group.cancelAll()
    }
  }

  private func renew(
    _ id: LeaseID, holding lock: LockGuard?, _ timeToLive: Duration, _ expiry: LeaseExpiryTracker
  ) async {
    while !Task.isCancelled {
      let sent = ContinuousClock.now
      do throws(ClientError) {
        expiry.extend(to: sent + (try await renewLease(id, holding: lock)).duration)
      } catch {
        expiry.renewalFailed(error)
        guard error.code != .leaseNotFound, error.code != .lockLost else { return }
        // Retry soon, because the failure may be transient.
        guard (try? await Task.sleep(for: timeToLive / 20)) != nil else { return }
        continue
      }
      guard (try? await Task.sleep(until: sent + timeToLive / 3, clock: .continuous)) != nil
      else { return }
    }
  }
}
