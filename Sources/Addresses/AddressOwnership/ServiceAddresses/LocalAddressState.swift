internal import ClientProtocol
package import Determinism
package import NetworkTypes
package import RaftTypes

/// An operation that the host must perform on one service address (a floating IP). The `UInt64` in
/// each case identifies the assignment of the address to this node.
package enum AddressLeaseAction: Hashable, Sendable {
  /// Claim the address until the deadline. The result is `claimed` or `refused`.
  case claim(UInt64, until: Instant)
  /// Extend the lease on the assigned address to the deadline. The host sends no reply.
  case renew(UInt64, until: Instant)
  /// Release the address, even if the request to acquire it is still pending. The host reports
  /// `released` once it no longer serves the address.
  case release(UInt64)
  /// Keep the claimed address and its unit without renewal, or give the host's pin this number. The
  /// result is `pinFinished`.
  case pin(UInt64)
  /// Probe the address, then claim and pin it without a lease. The number is the end of the
  /// node's log, and also the fencing token if `token` is nil. The result is `pinFinished`.
  case forcePin(UInt64, token: UInt64?)
  /// Turn the pin back into a lease that ends at the deadline, or extend that lease.
  case unpin(UInt64, until: Instant)
  /// Probe the address from outside, or on its holder only the gateway. The result is a
  /// `PathReport`.
  case probe
  /// An instruction for an address whose hosts elect the holder.
  case election(ElectionInput)
}

/// What the replica contributes to the elections of a host, besides the address table.
package enum ElectionInput: Hashable, Sendable {
  /// Whether `pool` and `apart` let this host hold the address beside its others.
  case admit(Bool)
  /// An operator's request to take (true) or release (false) the address.
  case take(Bool)
  /// The holders that the leader vouches for, of all addresses.
  case vouch(SortedMap<IPAddress, NodeID>, at: Instant)
}

/// Tracks whether one service address (a floating IP) is assigned to this node, and whether the
/// host has acquired it.
///
/// Invariants:
/// - The address is held only under a lease from the leader, and only for this node's current
///   assignment, unless the host has a pin.
/// - After a release, the address is not acquired again until the host has confirmed the release.
struct LocalAddressState: Hashable, Sendable {
  private enum ClaimPhase: Hashable, Sendable {
    case free
    case claiming(UInt64)
    case holding(UInt64)
    case releasing(UInt64)
  }

  private var phase = ClaimPhase.free
  /// The ID of the current assignment of the address to this node, or nil if there is none.
  private(set) var number: UInt64?
  /// When this node's lease on the address, granted by the leader, expires.
  private var lease = Instant(nanoseconds: 0)
  /// The lease deadline last sent to the host.
  private var lastSentDeadline = Instant(nanoseconds: 0)
  /// The earliest time at which to try again after an attempt to acquire the address was rejected.
  private var retryAt = Instant(nanoseconds: 0)
  /// Whether vipguard exited during the current assignment. This node then never acquires the
  /// address again under it, because vipguard may have told the peers that it was released.
  private var isOrphaned = false
  /// The assignment that was active when vipguard exited, until it is reported as ended at
  /// `orphanEnd`. It may differ from `number`.
  private var orphan: UInt64?
  private var orphanEnd = Instant(nanoseconds: 0)
  /// Ended assignments not yet collected by `takeEnded`.
  private(set) var ended: [UInt64] = []
  var pin = LocalPinState()
  /// Whether the ID in `phase` comes from a forced pin or an earlier process's pin. It may equal
  /// the ID of another node's assignment, so it must never be reported as released.
  private var holdsUnderPinNumber = false

  var isHolding: Bool { if case .holding = phase { true } else { false } }
  var isIdle: Bool {
    phase == .free && number == nil && orphan == nil && ended.isEmpty && !pin.isBusy
  }

  /// When `reconcile` must run even without an event.
  func nextDeadline(after now: Instant) -> Instant {
    guard !pin.isForcing else { return .distantFuture }
    switch phase {
    case .free:
      if orphan != nil { return orphanEnd }
      guard number != nil, !isOrphaned else { return .distantFuture }
      // Schedule a claim retry only if the lease will still be valid then. Otherwise the leader's
      // next lease renewal triggers the claim.
      return now < retryAt && retryAt < lease ? retryAt : .distantFuture
    case .claiming, .holding: return pin.mayExist ? .distantFuture : lease
    case .releasing: return .distantFuture
    }
  }

  mutating func setAssignment(to wanted: UInt64?) {
    guard number != wanted else { return }
    if phase == .free, let number { finish(number) }
    number = wanted
    lease = Instant(nanoseconds: 0)
    retryAt = lease
    isOrphaned = false
    // A new assignment shows that the leader has ended the old one.
    if wanted != nil { orphan = nil }
  }

  mutating func extendLease(_ assignment: UInt64, until: Instant) {
    if assignment == number { lease = max(lease, until) }
  }

  mutating func claimed(_ assignment: UInt64) {
    if phase == .claiming(assignment) { phase = .holding(assignment) }
  }

  /// Handles a rejected claim or a lost address.
  mutating func refused(_ assignment: UInt64, at now: Instant) {
    // The host reports the end of a claim once, and a request to release may cross that report.
    released(assignment)
    guard phase == .claiming(assignment) || phase == .holding(assignment) else { return }
    phase = .free
    retryAt = now + Self.retryDelay
    if assignment != number, !holdsUnderPinNumber { finish(assignment) }
  }

  /// Handles vipguard's exit. The kernel expires the address at most `expiryMargin` after the end
  /// of the lease that the leader granted.
  mutating func guardGone(expiryMargin: TimeSpan) {
    switch phase {
    case .free: return
    case _ where holdsUnderPinNumber && number == nil: phase = .free
    case .claiming(let assignment), .holding(let assignment), .releasing(let assignment):
      (phase, orphan, isOrphaned) = (.free, number ?? assignment, true)
      orphanEnd = lastSentDeadline + expiryMargin
    }
  }

  mutating func released(_ assignment: UInt64) {
    guard phase == .releasing(assignment) else { return }
    phase = .free
    if assignment != number, !holdsUnderPinNumber { finish(assignment) }
  }

  mutating func observe(_ found: HostPin) {
    pin.observe(found)
    guard let record = found.record else { return }
    if case .releasing = phase { return }
    holdsUnderPinNumber = record.isForced || record.number != number
    (phase, orphan, isOrphaned) = (.holding(record.number), nil, false)
  }

  mutating func pinFinished(failure: String?, at now: Instant) {
    let wasForcing = pin.isForcing
    pin.finishRequest(failure: failure, at: now)
    if wasForcing, !pin.mayExist { phase = .free }
  }

  /// Returns the action that forces a pin. Nil while the host still has the address, or has not
  /// confirmed that it has no pin.
  mutating func forcePin(_ number: UInt64, token: UInt64?) -> AddressLeaseAction? {
    guard phase == .free, pin.reported == .absent else { return nil }
    pin.force(number, token: token)
    return .forcePin(number, token: token)
  }

  /// Returns the action that the host must perform now, if any.
  mutating func reconcile(at now: Instant, leaseDuration: TimeSpan) -> AddressLeaseAction? {
    guard !pin.isForcing else { return nil }
    switch phase {
    case .claiming(let assignment), .holding(let assignment):
      let isLeased = assignment == number && now < lease && !holdsUnderPinNumber
      guard pin.mayExist ? !pin.mustRelease : isLeased else {
        phase = .releasing(assignment)
        return .release(assignment)
      }
      // To limit kernel updates, renew only when the deadline has advanced by at least 1/16 of the
      // lease duration.
      let isDue = lease >= lastSentDeadline + leaseDuration / 16
      guard isHolding, let number, now < lease else { return nil }
      if let action = pin.reconcile(number, lease: lease, isRenewalDue: isDue, at: now) {
        if case .unpin = action { lastSentDeadline = lease }
        return action
      }
      guard isLeased, isDue else { return nil }
      lastSentDeadline = lease
      return .renew(assignment, until: lease)
    case .releasing: return nil
    case .free:
      if now >= orphanEnd, let orphan = orphan.take() { ended.append(orphan) }
      guard let number, !isOrphaned else { return nil }
      guard now < lease, now >= retryAt else { return nil }
      phase = .claiming(number)
      holdsUnderPinNumber = false
      lastSentDeadline = lease
      return .claim(number, until: lease)
    }
  }

  /// The assignments that have ended since the last call.
  mutating func takeEnded() -> [UInt64] {
    defer { ended = [] }
    return ended
  }

  private mutating func finish(_ assignment: UInt64) {
    // Do not report the assignment as ended if vipguard exited: the address may still be active on
    // this host, so other nodes must wait for the lease to expire.
    if !isOrphaned { ended.append(assignment) }
  }

  private static let retryDelay = TimeSpan.milliseconds(100)
}
