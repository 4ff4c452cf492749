package import Determinism
package import RaftTypes

/// An input to `VIPOwnershipStateMachine`.
package enum VIPOwnershipEvent: Hashable, Sendable {
  /// This node is the leader of the given term and has applied the term's first log entry. It may
  /// acquire the VIP at time `from`, by which all earlier VIP leases have expired.
  case mayHold(Term, from: Instant)
  /// A quorum acknowledged a heartbeat round of this term, which extends the VIP lease to `until`.
  case leased(Term, until: Instant)
  /// This node is no longer the leader, or is about to step down.
  case mustRelease
  /// The claim for this term succeeded.
  case claimed(Term)
  /// The claim for this term was rejected.
  case refused(Term, VIPClaimRejection)
  /// The host lost the VIP while holding it.
  case lost(Term, VIPLossReason)
}

/// The state machine that decides when this node may hold the virtual IP (VIP), so that two nodes
/// never hold it at once.
///
/// The VIP only routes traffic. Reads confirm leadership and writes commit in the holder's own
/// term, so a second holder could reduce availability but never cause a stale read.
///
/// The VIP is held under a lease. Quorum acknowledgements renew the lease, and the kernel enforces
/// its expiry. A leader claims (acquires) the VIP only after all earlier leases have expired. It
/// also waits until it has applied its term's first entry, so that no request arrives before it can
/// serve (pitfall 63). It releases the VIP before doing anything that lets another node become
/// leader.
///
/// If the lease lapses, the VIP may pause: the host keeps its connections behind the closed fence,
/// and they continue if the VIP is claimed again soon, in the same term.
///
/// Invariants:
/// - At most one claim is pending.
/// - The VIP is never held after its term or lease ends.
/// - The host never gets a longer lease than the quorum's acknowledgements allow.
package struct VIPOwnershipStateMachine: Hashable, Sendable {
  package enum State: Hashable, Sendable {
    case idle
    /// The VIP may be claimed at or after `from`, given a valid lease.
    case waitingToClaim(Term, from: Instant)
    /// The host has been asked to acquire the VIP and has not responded yet.
    case claiming(Term)
    /// This node no longer wants the VIP, but its request to acquire it is still pending. If that
    /// request succeeds, the VIP must be released. No new request is made until the response
    /// arrives.
    case cancelingClaim(Term)
    case holding(Term)
  }

  package private(set) var state = State.idle
  /// The lease expiry, based on the latest quorum acknowledgement in this term.
  package private(set) var lease = Instant(nanoseconds: 0)
  // The lease deadline last sent to the host.
  private var lastSentDeadline = Instant(nanoseconds: 0)
  // A lease renewal is ignored if its deadline is before this instant, because such a renewal is
  // based on heartbeats sent before the most recent process pause.
  private var minLeaseDeadline = Instant(nanoseconds: 0)
  /// Whether the host may keep the VIP's connections for a while after the lease lapses (a pause),
  /// instead of resetting them. Setting this to false ends a pause.
  package var mayPause = false
  /// When the current pause becomes a release.
  private var pauseEnd = Instant.distantFuture
  private var rejections: UInt64 = 0
  private var lastTick: Instant
  private let leaseDuration: TimeSpan

  /// - Parameter lease: how long a quorum acknowledgement extends the lease.
  package init(lease: TimeSpan, at now: Instant) {
    leaseDuration = lease
    lastTick = now
  }

  package var isHolding: Bool { if case .holding = state { true } else { false } }

  package var isPaused: Bool { pauseEnd != .distantFuture }

  /// The term in which the VIP is held or about to be claimed.
  private var term: Term? {
    switch state {
    case .idle, .cancelingClaim: nil
    case .waitingToClaim(let term, _), .claiming(let term), .holding(let term): term
    }
  }

  /// When `tick` must be called next.
  package var nextDeadline: Instant {
    switch state {
    case .idle, .claiming, .cancelingClaim: pauseEnd
    case .waitingToClaim(_, let from): from < lease ? min(from, pauseEnd) : pauseEnd
    case .holding: lease
    }
  }

  /// Advances time, and pauses or releases a VIP whose lease has expired. Call this first in each
  /// event-loop iteration.
  ///
  /// A long gap between calls indicates a process pause. Acknowledgements of heartbeats sent before
  /// the pause then no longer renew the lease. A pause alone does not release the VIP, because this
  /// type and the kernel measure the lease with the same clock and so still agree on its expiry. A
  /// pause that also stops that clock cannot be detected (decision 26).
  package mutating func tick(at now: Instant) -> VIPHostAction? {
    if now.since(lastTick) > leaseDuration / 2 {
      minLeaseDeadline = now + leaseDuration
      if case .waitingToClaim = state { lease = Instant(nanoseconds: 0) }
    }
    lastTick = now
    if isPaused, now >= pauseEnd || !mayPause { return release() }
    guard now >= lease else { return claimWhenDue(at: now) }
    if case .holding(let term) = state { return lapse(term, at: now) }
    lease = Instant(nanoseconds: 0)
    return nil
  }

  private mutating func lapse(_ term: Term, at now: Instant) -> VIPHostAction? {
    let end = min(lease, now) + Limits.vipPause
    (state, lease) = (.waitingToClaim(term, from: now), Instant(nanoseconds: 0))
    guard mayPause, now < end else { return .release }
    // Only a heartbeat that is sent from now on may end the pause.
    (pauseEnd, minLeaseDeadline) = (end, now + leaseDuration)
    return nil
  }

  /// Handles an event and returns the resulting action, if any.
  package mutating func step(_ event: VIPOwnershipEvent, at now: Instant) -> VIPHostAction? {
    switch event {
    case .mayHold(let term, let from):
      handleMayHold(term, from, at: now)
      return claimWhenDue(at: now)
    case .leased(let term, let until): return extendLease(term, until, at: now)
    case .mustRelease: return release()
    case .claimed(let term): return handleClaimed(term, at: now)
    case .refused(let term, let reason):
      handleRejected(term, reason, at: now)
      return nil
    case .lost(let term, let reason):
      guard state == .holding(term) else { return nil }
      if reason == .expired, mayPause { return lapse(term, at: now) }
      retry(term, reason.isTransient, at: now)
      return .release
    }
  }

  private mutating func handleMayHold(_ term: Term, _ from: Instant, at now: Instant) {
    switch state {
    case .idle:
      state = .waitingToClaim(term, from: from)
      lease = Instant(nanoseconds: 0)
      rejections = 0
    case .waitingToClaim(let wanted, let until) where wanted == term && rejections == 0:
      // Acquire the VIP sooner than planned if the previous holder released it without waiting for
      // its lease to expire.
      state = .waitingToClaim(term, from: min(from, until))
    case .waitingToClaim, .claiming, .cancelingClaim, .holding: break
    }
  }

  private mutating func extendLease(_ term: Term, _ until: Instant, at now: Instant)
    -> VIPHostAction?
  {
    guard term == self.term, until > max(lease, now), until >= minLeaseDeadline else { return nil }
    lease = until
    // Send a renewal to the kernel only when the deadline has advanced by at least 1/16 of the
    // lease duration. This limits the rate of updates, because a quorum may acknowledge thousands
    // of heartbeat rounds per second.
    if case .holding = state, until >= lastSentDeadline + leaseDuration / 16 {
      lastSentDeadline = until
      return .renew(term, until: until)
    }
    return claimWhenDue(at: now)
  }

  private mutating func claimWhenDue(at now: Instant) -> VIPHostAction? {
    guard case .waitingToClaim(let term, let from) = state, now >= from, now < lease else {
      return nil
    }
    state = .claiming(term)
    lastSentDeadline = lease
    return .claim(term, until: lease)
  }

  private mutating func release() -> VIPHostAction? {
    defer { pauseEnd = .distantFuture }
    switch state {
    case .claiming(let term):
      state = .cancelingClaim(term)
      return .release
    case .holding:
      state = .idle
      return .release
    case .waitingToClaim:
      state = .idle
      return isPaused ? .release : nil
    case .idle, .cancelingClaim: return nil
    }
  }

  private mutating func handleClaimed(_ term: Term, at now: Instant) -> VIPHostAction? {
    switch state {
    case .claiming(term):
      (rejections, pauseEnd) = (0, .distantFuture)
      guard now < lease else {
        state = .waitingToClaim(term, from: now)
        return .release
      }
      state = .holding(term)
      guard lease > lastSentDeadline else { return nil }
      lastSentDeadline = lease
      return .renew(term, until: lease)
    case .cancelingClaim(term):
      state = .idle
      return .release
    case .idle, .waitingToClaim, .claiming, .cancelingClaim, .holding:
      return nil  // no matching claim is pending
    }
  }

  private mutating func handleRejected(_ term: Term, _ reason: VIPClaimRejection, at now: Instant) {
    switch state {
    case .claiming(term): retry(term, reason == .busy, at: now)
    case .cancelingClaim(term): state = .idle
    case .idle, .waitingToClaim, .claiming, .cancelingClaim, .holding: break
    }
  }

  /// How many times a rejected attempt to acquire the VIP is retried at 10 ms intervals (one second
  /// in total). Later retries are slower, because a previous holder that still has the VIP after a
  /// second is unlikely to release it soon.
  private static let fastRetryCount: UInt64 = 100

  // Transient failures are retried quickly; those that need an operator back off exponentially.
  private mutating func retry(_ term: Term, _ isTransient: Bool, at now: Instant) {
    rejections += 1
    let delay: TimeSpan =
      isTransient
      ? .milliseconds(rejections <= Self.fastRetryCount ? 10 : 250)
      : min(.milliseconds(50) * (1 << min(rejections, 7)), .seconds(5))
    state = .waitingToClaim(term, from: now + delay)
  }
}

extension VIPLossReason {
  fileprivate var isTransient: Bool {
    switch self {
    case .deleted, .expired: true
    case .carrier, .conflict, .guardGone: false
    }
  }
}
