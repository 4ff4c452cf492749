internal import Determinism
internal import GuardProtocol
internal import NetworkTypes
internal import RaftTypes

// kvnode pins a unit only while vipguard has its address pinned, so a pin needs no lease here.
extension UnitSupervisor {
  /// Returns false if the unit is known not to be pinned, and must therefore be stopped.
  mutating func adoptPin(for hello: GuardHello, on host: some UnitHost, at now: Instant) -> Bool {
    let address = hello.addresses[0].address
    switch host.storedPin() {
    case .absent: return false
    case .unreadable(let reason):
      close(because: "\(unit) may be pinned: \(reason); \(PinRecord.removalAdvice(for: address))")
    case .present(let record)
    where record.address != address || record.hello.cluster.number != hello.cluster.number:
      let advice = PinRecord.removalAdvice(for: record.address)
      close(because: "\(unit) is pinned for another address or cluster; \(advice)")
    case .present(let record):
      hold(record, at: now)
      replies.append(.pinned(record, rejection: nil))
    }
    return true
  }

  /// Returns the rejection, if any.
  mutating func setPin(_ wanted: GuardPin, on host: inout some UnitHost, at now: Instant) -> String?
  {
    guard let hello else { return "the pin preceded the handshake" }
    if case .stopping = phase { return "\(unit) is stopping" }
    // The drop-in of an earlier release kills the unit when its supervisor exits.
    if pin == nil, snapshot?.needsReload == true { return "waiting for systemctl daemon-reload" }
    if !isRunning, let reason = snapshot?.rejection ?? host.setPermit(true) { return reason }
    let record = PinRecord(wanted, of: hello)
    if let error = host.storePin(record) {
      // A stop removes the permit again.
      if !isRunning { enter(.stopping(Stop(began: now, deadline: now + stopTimeout))) }
      return error
    }
    hold(record, at: now)
    return nil
  }

  mutating func unpin(_ term: Term, until: Instant, on host: inout some UnitHost, at now: Instant) {
    guard pin != nil, now < until else { return replies.append(.pinned(pin, rejection: nil)) }
    let failure = pinFailure?.reason
    guard removePin(on: &host) else { return }
    lease = Lease(term: term, until: until, isConfirmed: true)
    if let failure { fail(failure, at: now) }
  }

  /// Returns whether the unit is now without a pin. The caller must end or replace the lease.
  mutating func removePin(on host: inout some UnitHost) -> Bool {
    guard pin != nil else { return true }
    let error = host.storePin(nil)
    if let error { host.log(error) } else { (pin, pinFailure) = (nil, nil) }
    replies.append(.pinned(pin, rejection: error))
    return error == nil
  }

  mutating func retryPinnedUnit(on host: inout some UnitHost, at now: Instant) {
    guard let (reason, retryAt) = pinFailure, now >= retryAt else { return }
    host.log("starting the pinned unit again: \(reason)")
    pinFailure = (host.setPermit(true) ?? reason, .distantFuture)
    enter(.running(UnitRun(unit, from: units, at: now)))
  }

  /// Ends the connection, and leaves the unit as it is.
  mutating func close(because reason: String) {
    replies.append(.unusable(reason))
    isClosed = true
  }

  /// Applies the pin, and starts the unit unless this supervisor already runs it. Starting a unit
  /// that is already active has no effect.
  private mutating func hold(_ record: PinRecord, at now: Instant) {
    pin = record
    lease = Lease(term: record.pin.term, until: .distantFuture, isConfirmed: true)
    if !isRunning { enter(.running(UnitRun(unit, from: units, at: now))) }
  }
}
