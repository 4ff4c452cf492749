package import Determinism
package import RaftTypes

/// What happened that concerns the address.
package enum AddressEvent: Hashable, Sendable {
  /// This node leads the term and its first entry is applied: it can serve, and every earlier hold
  /// is over at that instant.
  case mayHold(Term, from: Instant)
  /// A quorum acknowledged a round of this term, which renews the lease until that instant.
  case leased(Term, until: Instant)
  /// This node leads no more, or is about to say so.
  case mustRelease
  /// The address was given to this node, in this term.
  case claimed(Term)
  /// It was not.
  case refused(Term, AddressRefusal)
  /// It was taken away.
  case lost(Term, AddressLoss)
}

/// Who may hold the virtual IP, and when: one address, one node, as a value.
///
/// The address is routing, never authority: reads prove leadership and writes commit in the
/// holder's own term, so that a second holder could cost availability, never a stale read. This
/// type makes sure that there is none. A hold is a lease, which answers of a quorum renew and the
/// kernel ends. It is claimed only when every earlier one is over and the term's first entry is
/// applied, so that the first request through the address never meets a leader that cannot serve
/// (pitfall 63). It is released before anything that lets a successor exist.
///
/// Invariants: at most one claim is open; nothing is held in a term that ended, nor beyond the
/// lease; the table is never given a longer lease than a quorum's answers allow.
package struct AddressOwnership: Hashable, Sendable {
  /// What this node has of the address; idle: it neither holds nor wants it.
  package enum State: Hashable, Sendable {
    case idle
    /// It may be asked for from that instant on, under a lease.
    case wanting(Term, from: Instant)
    /// Asked for, not answered.
    case claiming(Term)
    /// Given up before the answer came: if it is granted it must be released, and nothing is
    /// claimed before the answer.
    case givingUp(Term)
    case holding(Term)
  }

  package private(set) var state = State.idle
  /// When the lease from the newest answers of a quorum in this term ends.
  package private(set) var lease = Instant(nanoseconds: 0)
  // What the table was told last.
  private var told = Instant(nanoseconds: 0)
  // Answers for a lease that ends earlier are from before this node was paused.
  private var leaseLeast = Instant(nanoseconds: 0)
  private var refusals: UInt64 = 0
  private var seen: Instant
  private let span: TimeSpan

  /// - Parameter lease: L, how long a quorum's answers renew the lease.
  package init(lease: TimeSpan, at now: Instant) {
    span = lease
    seen = now
  }

  package var isHolding: Bool { if case .holding = state { true } else { false } }

  /// The term whose hold this is, or would be.
  private var term: Term? {
    switch state {
    case .idle, .givingUp: nil
    case .wanting(let term, _), .claiming(let term), .holding(let term): term
    }
  }

  /// When `pass` wants to be called.
  package var nextDeadline: Instant {
    switch state {
    case .idle, .claiming, .givingUp: .distantFuture
    case .wanting(_, let from): from < lease ? from : .distantFuture
    case .holding: lease
    }
  }

  /// Lets time pass; comes first in a turn. After a pause, older answers of a quorum renew nothing.
  /// What the node holds ends with its lease, paused or not: a clock that ran on ends both, and one
  /// that stood still shows no gap (decision 26).
  package mutating func pass(at now: Instant) -> AddressAction? {
    if now.since(seen) > span / 2 {
      leaseLeast = now + span
      if case .wanting = state { lease = Instant(nanoseconds: 0) }
    }
    seen = now
    guard now >= lease else { return claimWhenDue(at: now) }
    lease = Instant(nanoseconds: 0)
    guard case .holding(let term) = state else { return nil }
    state = .wanting(term, from: now)
    return .release
  }

  /// Lets an event happen and says what to do about it.
  package mutating func step(_ event: AddressEvent, at now: Instant) -> AddressAction? {
    switch event {
    case .mayHold(let term, let from):
      mayHold(term, from, at: now)
      return claimWhenDue(at: now)
    case .leased(let term, let until): return leased(term, until, at: now)
    case .mustRelease: return mustRelease()
    case .claimed(let term): return answered(term, at: now)
    case .refused(let term, let reason):
      refused(term, reason, at: now)
      return nil
    case .lost(let term, let reason):
      guard state == .holding(term) else { return nil }
      retry(term, reason.isPassing, at: now)
      return .release
    }
  }

  private mutating func mayHold(_ term: Term, _ from: Instant, at now: Instant) {
    switch state {
    case .idle:
      state = .wanting(term, from: from)
      lease = Instant(nanoseconds: 0)
      refusals = 0
    case .wanting(let wanted, let until) where wanted == term && refusals == 0:
      // An earlier hold turned out to be over.
      state = .wanting(term, from: min(from, until))
    case .wanting, .claiming, .givingUp, .holding: break
    }
  }

  private mutating func leased(_ term: Term, _ until: Instant, at now: Instant) -> AddressAction? {
    guard term == self.term, until > max(lease, now), until >= leaseLeast else { return nil }
    lease = until
    // There may be thousands of rounds a second; the kernel is told only when the lease has grown
    // enough.
    if case .holding = state, until >= told + span / 16 {
      told = until
      return .renew(term, until: until)
    }
    return claimWhenDue(at: now)
  }

  private mutating func claimWhenDue(at now: Instant) -> AddressAction? {
    guard case .wanting(let term, let from) = state, now >= from, now < lease else { return nil }
    state = .claiming(term)
    told = lease
    return .claim(term, until: lease)
  }

  private mutating func mustRelease() -> AddressAction? {
    switch state {
    case .claiming(let term):
      state = .givingUp(term)
      return .release
    case .holding:
      state = .idle
      return .release
    case .wanting:
      state = .idle
      return nil
    case .idle, .givingUp: return nil
    }
  }

  private mutating func answered(_ term: Term, at now: Instant) -> AddressAction? {
    switch state {
    case .claiming(term):
      refusals = 0
      guard now < lease else {
        state = .wanting(term, from: now)
        return .release
      }
      state = .holding(term)
      guard lease > told else { return nil }
      told = lease
      return .renew(term, until: lease)
    case .givingUp(term):
      state = .idle
      return .release
    case .idle, .wanting, .claiming, .givingUp, .holding:
      return nil  // the answer to a question that is not open
    }
  }

  private mutating func refused(_ term: Term, _ reason: AddressRefusal, at now: Instant) {
    switch state {
    case .claiming(term): retry(term, reason == .busy, at: now)
    case .givingUp(term): state = .idle
    case .idle, .wanting, .claiming, .givingUp, .holding: break
    }
  }

  /// Tries within a second. A holder that has not let go by then will not do so in milliseconds.
  private static let soon: UInt64 = 100

  // When the reason passes by itself, it tries again soon; when a person must do something, less
  // and less often.
  private mutating func retry(_ term: Term, _ isPassing: Bool, at now: Instant) {
    refusals += 1
    let pause: TimeSpan =
      isPassing
      ? .milliseconds(refusals <= Self.soon ? 10 : 250)
      : min(.milliseconds(50) * (1 << min(refusals, 7)), .seconds(5))
    state = .wanting(term, from: now + pause)
  }
}

extension AddressLoss {
  fileprivate var isPassing: Bool {
    switch self {
    case .deleted, .expired: true
    case .carrier, .conflict, .guardGone: false
    }
  }
}
