package import Determinism
package import RaftTypes

/// An input to the `AddressOwnership` state machine.
package enum AddressEvent: Hashable, Sendable {
  /// This node leads the term and has applied its first entry. All earlier VIP leases expire by
  /// `from`.
  case mayHold(Term, from: Instant)
  /// A quorum acknowledged a heartbeat round of this term, which extends the VIP lease to `until`.
  case leased(Term, until: Instant)
  /// This node is no longer the leader, or is about to step down.
  case mustRelease
  /// The claim for this term succeeded.
  case claimed(Term)
  /// The claim for this term was rejected.
  case refused(Term, AddressRejection)
  /// The host lost the VIP while holding it.
  case lost(Term, AddressLoss)
}

/// The state machine that decides when this node may hold the virtual IP (VIP).
///
/// The VIP only routes traffic: reads confirm leadership and writes commit in the holder's own
/// term, so a second holder could cost availability but never cause a stale read. This type
/// prevents a second holder. The VIP is held under a lease that quorum acknowledgements renew and
/// the kernel expires. It is claimed only after all earlier leases have expired and the term's
/// first entry is applied, so that no request reaches a leader that cannot serve yet (pitfall 63).
/// It is released before any step that allows a successor.
///
/// Invariants: at most one claim is pending; the VIP is never held after its term or lease ends;
/// the host never gets a longer lease than the quorum's acknowledgements allow.
package struct AddressOwnership: Hashable, Sendable {
  package enum State: Hashable, Sendable {
    case idle
    /// The VIP may be claimed at or after `from`, given a valid lease.
    case waitingToClaim(Term, from: Instant)
    /// A claim is pending.
    case claiming(Term)
    /// The claim was canceled while pending. If it succeeds, the VIP must be released. No new claim
    /// starts until the response arrives.
    case cancelingClaim(Term)
    case holding(Term)
  }

  package private(set) var state = State.idle
  /// The lease expiry, based on the latest quorum acknowledgement in this term.
  package private(set) var lease = Instant(nanoseconds: 0)
  // The lease deadline last sent to the host.
  private var lastSentDeadline = Instant(nanoseconds: 0)
  // Lease renewals that end before this instant are ignored, because they are based on heartbeats
  // sent before the process was last paused.
  private var minLeaseDeadline = Instant(nanoseconds: 0)
  private var rejections: UInt64 = 0
  private var lastTick: Instant
  private let leaseDuration: TimeSpan

  /// - Parameter lease: how long a quorum acknowledgement extends the lease.
  package init(lease: TimeSpan, at now: Instant) {
    leaseDuration = lease
    lastTick = now
  }

  package var isHolding: Bool { if case .holding = state { true } else { false } }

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
    case .idle, .claiming, .cancelingClaim: .distantFuture
    case .waitingToClaim(_, let from): from < lease ? from : .distantFuture
    case .holding: lease
    }
  }

  /// Advances time, releasing the VIP if its lease has expired. Call it first in each event-loop
  /// iteration.
  ///
  /// A long gap between calls indicates a process pause, after which earlier quorum
  /// acknowledgements no longer renew the lease. The pause itself does not release the VIP: the
  /// lease expires here and in the kernel by the same clock, and a pause that also stops that clock
  /// cannot be detected (decision 26).
  package mutating func tick(at now: Instant) -> AddressAction? {
    if now.since(lastTick) > leaseDuration / 2 {
      minLeaseDeadline = now + leaseDuration
      if case .waitingToClaim = state { lease = Instant(nanoseconds: 0) }
    }
    lastTick = now
    guard now >= lease else { return claimWhenDue(at: now) }
    lease = Instant(nanoseconds: 0)
    guard case .holding(let term) = state else { return nil }
    state = .waitingToClaim(term, from: now)
    return .release
  }

  /// Handles an event and returns the resulting action, if any.
  package mutating func step(_ event: AddressEvent, at now: Instant) -> AddressAction? {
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
      // Move the claim earlier if the previous holder released the VIP before its lease expired.
      state = .waitingToClaim(term, from: min(from, until))
    case .waitingToClaim, .claiming, .cancelingClaim, .holding: break
    }
  }

  private mutating func extendLease(_ term: Term, _ until: Instant, at now: Instant)
    -> AddressAction?
  {
    guard term == self.term, until > max(lease, now), until >= minLeaseDeadline else { return nil }
    lease = until
    // Renew the kernel's lease only once it has grown by 1/16 of its duration, because a quorum may
    // acknowledge thousands of heartbeat rounds per second.
    if case .holding = state, until >= lastSentDeadline + leaseDuration / 16 {
      lastSentDeadline = until
      return .renew(term, until: until)
    }
    return claimWhenDue(at: now)
  }

  private mutating func claimWhenDue(at now: Instant) -> AddressAction? {
    guard case .waitingToClaim(let term, let from) = state, now >= from, now < lease else {
      return nil
    }
    state = .claiming(term)
    lastSentDeadline = lease
    return .claim(term, until: lease)
  }

  private mutating func release() -> AddressAction? {
    switch state {
    case .claiming(let term):
      state = .cancelingClaim(term)
      return .release
    case .holding:
      state = .idle
      return .release
    case .waitingToClaim:
      state = .idle
      return nil
    case .idle, .cancelingClaim: return nil
    }
  }

  private mutating func handleClaimed(_ term: Term, at now: Instant) -> AddressAction? {
    switch state {
    case .claiming(term):
      rejections = 0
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

  private mutating func handleRejected(_ term: Term, _ reason: AddressRejection, at now: Instant) {
    switch state {
    case .claiming(term): retry(term, reason == .busy, at: now)
    case .cancelingClaim(term): state = .idle
    case .idle, .waitingToClaim, .claiming, .cancelingClaim, .holding: break
    }
  }

  /// The maximum number of claim retries at 10 ms intervals (one second in total). Later retries
  /// are slower, because a previous holder that still has the VIP is unlikely to release it soon.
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

extension AddressLoss {
  fileprivate var isTransient: Bool {
    switch self {
    case .deleted, .expired: true
    case .carrier, .conflict, .guardGone: false
    }
  }
}
