package import Determinism

/// What a host is to do with one service address. Holds are named by their number.
package enum ServiceAction: Hashable, Sendable {
  /// Take it until then; answered by `claimed`, `refused` or `lost`.
  case claim(UInt64, until: Instant)
  /// It may be kept until then. No answer.
  case renew(UInt64, until: Instant)
  /// Let go of it, also when the claim was not answered yet; answered by `released` once nothing
  /// here answers for the address any more.
  case release(UInt64)
}

/// One service address on one node: whether it is this node's by the log, and what the host has of
/// it.
///
/// Invariants: it is held only under a sublease and only as the hold that the log gives this node;
/// after a release nothing is claimed before the host has confirmed it.
struct ServicePlace: Hashable, Sendable {
  private enum Phase: Hashable, Sendable {
    case free
    case claiming(UInt64)
    case holding(UInt64)
    case releasing(UInt64)
  }

  private var phase = Phase.free
  /// The hold that the log gives this node.
  private(set) var number: UInt64?
  /// The end of the sublease.
  private var lease = Instant(nanoseconds: 0)
  /// What the host was told last.
  private var told = Instant(nanoseconds: 0)
  /// A claim was refused: not before then again.
  private var retryAt = Instant(nanoseconds: 0)
  /// The guard is gone, and may have told the others that the hold is over: it is not claimed
  /// again. What the guard left behind is gone by then.
  private var spentUntil: Instant?
  private var isToldOver = false
  /// Holds that are over and were not yet taken note of.
  private(set) var over: [UInt64] = []

  var isHolding: Bool { if case .holding = phase { true } else { false } }
  /// Nothing is left to be done.
  var isIdle: Bool { phase == .free && number == nil && over.isEmpty }

  /// When `tend` will have something to do although nothing happens.
  func nextDeadline(after now: Instant) -> Instant {
    switch phase {
    case .free:
      guard number != nil else { return .distantFuture }
      if let spentUntil { return isToldOver ? .distantFuture : spentUntil }
      // Without a sublease it waits for the leader's word.
      return now < retryAt && retryAt < lease ? retryAt : .distantFuture
    case .claiming, .holding: return lease
    case .releasing: return .distantFuture
    }
  }

  /// The log gives this node that hold, or none.
  mutating func belongs(to wanted: UInt64?) {
    guard number != wanted else { return }
    if phase == .free, let number { finish(number) }
    number = wanted
    lease = Instant(nanoseconds: 0)
    retryAt = lease
    spentUntil = nil
    isToldOver = false
  }

  mutating func allowed(_ hold: UInt64, until: Instant) {
    if hold == number { lease = max(lease, until) }
  }

  mutating func claimed(_ hold: UInt64) {
    if phase == .claiming(hold) { phase = .holding(hold) }
  }

  /// Not held, and nothing of the claim is left.
  mutating func refused(_ hold: UInt64, at now: Instant) {
    guard phase == .claiming(hold) || phase == .holding(hold) else { return }
    phase = .free
    retryAt = now + Self.pause
    if hold != number { finish(hold) }
  }

  /// The guard ended: what it held goes by itself, at the latest with the sublease.
  /// - Parameter slack: see `ServiceHolder.slack`.
  mutating func guardGone(slack: TimeSpan) {
    guard phase != .free else { return }
    phase = .free
    spentUntil = told + slack
  }

  mutating func released(_ hold: UInt64) {
    guard phase == .releasing(hold) else { return }
    phase = .free
    if hold != number { finish(hold) }
  }

  /// What is to be done now.
  mutating func tend(at now: Instant, span: TimeSpan) -> ServiceAction? {
    switch phase {
    case .claiming(let hold), .holding(let hold):
      guard hold == number, now < lease else {
        phase = .releasing(hold)
        return .release(hold)
      }
      // The kernel is told only when the lease has grown enough.
      guard isHolding, lease >= told + span / 16 else { return nil }
      told = lease
      return .renew(hold, until: lease)
    case .releasing: return nil
    case .free:
      guard let number else { return nil }
      if let spentUntil {
        if now >= spentUntil, !isToldOver {
          isToldOver = true
          over.append(number)
        }
        return nil
      }
      guard now < lease, now >= retryAt else { return nil }
      phase = .claiming(number)
      told = lease
      return .claim(number, until: lease)
    }
  }

  /// The holds that have ended since the last call.
  mutating func takeOver() -> [UInt64] {
    defer { over = [] }
    return over
  }

  private mutating func finish(_ hold: UInt64) {
    // What a guard left behind is not known to be gone: the others wait for its end.
    if spentUntil == nil { over.append(hold) }
  }

  private static let pause = TimeSpan.milliseconds(100)
}
