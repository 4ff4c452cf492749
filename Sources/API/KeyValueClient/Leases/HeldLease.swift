public import ClientProtocol
internal import Synchronization

/// A lease that is renewed in the background for as long as this value exists, and that says at
/// once when it is lost.
///
///     let lease = try await client.holdLease(.seconds(10))
///     try await client.put("workers/7", "here", lease: lease.id)
///
/// Let go of without `revoke`, it ends by itself when its time is over.
public final class HeldLease: Sendable {
  public let id: LeaseID
  /// How long it lives after each renewal.
  public let timeToLive: Duration
  private let client: KeyValueClient
  private let term: LeaseTerm
  private let renewals: Task<Void, Never>

  /// - Parameters:
  ///   - sent: when the request left that last began its time.
  ///   - lock: what it is needed for: it is lost with it.
  init(
    _ id: LeaseID, _ timeToLive: Duration, sent: ContinuousClock.Instant,
    holding lock: LockGuard? = nil, of client: KeyValueClient
  ) {
    self.id = id
    self.timeToLive = timeToLive
    self.client = client
    let term = LeaseTerm(end: sent + timeToLive)
    self.term = term
    renewals = Task { await client.keep(id, holding: lock, timeToLive, term) }
  }

  deinit { renewals.cancel() }

  /// Until then it surely lives, whatever happens to the cluster. Every renewal moves it on.
  public var end: ContinuousClock.Instant { term.end }

  /// Whether it surely lives now.
  public var isAlive: Bool { term.end > .now }

  /// Why the last renewal failed; nil if it succeeded.
  package var renewalError: ClientError? { term.renewalError }

  /// Returns when the lease is lost: it was revoked, or its time has passed without a renewal.
  /// Returns, too, when the waiting task is cancelled.
  public func untilLost() async { await term.untilOver() }

  /// See `HeldLock.wasLost`.
  func wasLost(holding lock: LockGuard) async -> Bool {
    guard isAlive else { return true }
    let end = end
    do throws(ClientError) {
      _ = try await client.renewLease(id, holding: lock)
      return false
    } catch {
      term.renewalFailed(error)
      // After `end` it may have expired only while this request waited.
      return [.leaseNotFound, .lockLost].contains(error.code) && .now < end
    }
  }

  /// Ends the lease now, and deletes its keys.
  public func revoke() async throws(ClientError) {
    renewals.cancel()
    term.finish()
    do throws(ClientError) {
      try await client.revokeLease(id)
    } catch {
      guard error.code == .leaseNotFound else { throw error }
    }
  }
}

/// Until when a lease is known to live.
final class LeaseTerm: Sendable {
  private struct State {
    var end: ContinuousClock.Instant
    var isOver = false
    var renewalError: ClientError?
    var waiting: [Int: CheckedContinuation<Void, Never>] = [:]
    var next = 0
  }
  private let state: Mutex<State>

  init(end: ContinuousClock.Instant) { state = Mutex(State(end: end)) }

  /// The past when it is over.
  var end: ContinuousClock.Instant {
    state.withLock { $0.isOver ? Swift.min($0.end, .now) : $0.end }
  }

  /// Of a renewal that was acknowledged.
  func extend(to end: ContinuousClock.Instant) {
    state.withLock { state in
      state.end = Swift.max(state.end, end)
      state.renewalError = nil
    }
  }

  var renewalError: ClientError? { state.withLock { $0.renewalError } }

  func renewalFailed(_ error: ClientError) { state.withLock { $0.renewalError = error } }

  func finish() {
    let waiting = state.withLock { state in
      state.isOver = true
      defer { state.waiting = [:] }
      return state.waiting.values
    }
    for continuation in waiting { continuation.resume() }
  }

  func untilOver() async {
    let number = state.withLock { state in
      state.next += 1
      return state.next
    }
    await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let isOver = state.withLock { state in
          guard !state.isOver, !Task.isCancelled else { return true }
          state.waiting[number] = continuation
          return false
        }
        if isOver { continuation.resume() }
      }
    } onCancel: {
      state.withLock { $0.waiting.removeValue(forKey: number) }?.resume()
    }
  }
}

extension KeyValueClient {
  /// Grants a lease and renews it for as long as the answer is kept.
  public func holdLease(_ timeToLive: Duration) async throws(ClientError) -> HeldLease {
    let sent = ContinuousClock.now
    let lease = try await grantLease(timeToLive)
    return HeldLease(lease.id, lease.duration, sent: sent, of: self)
  }

  /// Renews a lease that there is already, for as long as the answer is kept.
  public func keepLease(_ id: LeaseID) async throws(ClientError) -> HeldLease {
    let sent = ContinuousClock.now
    return HeldLease(id, try await renewLease(id).duration, sent: sent, of: self)
  }

  /// Renews a lease a third of its time apart, until it is lost.
  fileprivate func keep(
    _ id: LeaseID, holding lock: LockGuard?, _ timeToLive: Duration, _ term: LeaseTerm
  ) async {
    await withTaskGroup { group in
      group.addTask { await self.renew(id, holding: lock, timeToLive, term) }
      // A renewal may hang for longer than the lease lives.
      group.addTask {
        while term.end > .now, !Task.isCancelled {
          try? await Task.sleep(until: term.end, clock: .continuous)
        }
      }
      await group.next()
      if !Task.isCancelled { term.finish() }
      group.cancelAll()
    }
  }

  private func renew(
    _ id: LeaseID, holding lock: LockGuard?, _ timeToLive: Duration, _ term: LeaseTerm
  ) async {
    while !Task.isCancelled {
      let sent = ContinuousClock.now
      do throws(ClientError) {
        term.extend(to: sent + (try await renewLease(id, holding: lock)).duration)
      } catch {
        term.renewalFailed(error)
        guard error.code != .leaseNotFound, error.code != .lockLost else { return }
        // The next attempt may find the cluster well again.
        guard (try? await Task.sleep(for: timeToLive / 20)) != nil else { return }
        continue
      }
      guard (try? await Task.sleep(until: sent + timeToLive / 3, clock: .continuous)) != nil
      else { return }
    }
  }
}
