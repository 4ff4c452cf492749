package import Determinism
package import GuardProtocol
internal import RaftTypes

/// Runs a systemd unit while kvnode renews a lease on it, and keeps it stopped otherwise.
/// A pinned unit needs no renewal, and outlives the supervisor.
///
/// The driver passes inputs to `receive` and `complete`. It calls `step` after them and at
/// `nextStep`, sends the replies, and exits once `isFinished`. It reports a closed socket as a
/// `close` request.
package struct UnitSupervisor: Sendable {
  struct Lease {
    let term: Term
    var until: Instant
    var isConfirmed = false
  }

  struct Stop {
    let began: Instant
    /// No process may exist after this time.
    let deadline: Instant
    var failure: String?
    var isPermitRemoved = false
    var hasKilled = false
  }

  enum Phase {
    case awaitingHandshake
    case stopping(Stop)
    case stopped
    case running(UnitRun)
  }

  let unit: String
  var phase = Phase.awaitingHandshake
  private(set) var snapshot: UnitSnapshot?
  /// When `snapshot` was requested.
  private(set) var observedAt = Instant(nanoseconds: 0)
  /// Whether `snapshot` was requested in the current phase. An older one proves nothing about it.
  private var isSnapshotCurrent = false
  private var isRequestCurrent = false
  private var isRequestInProgress = false
  private var requestedAt = Instant(nanoseconds: 0)
  private(set) var stopTimeout = TimeSpan.seconds(2)
  /// The lease granted by kvnode. Outside the `running` phase, it is a claim that cannot start the
  /// unit until the current stop has finished.
  var lease: Lease?
  var isClosed = false
  var hello: GuardHello?
  /// Non-nil exactly while the host stores a pin record. While pinned, the lease never expires.
  var pin: PinRecord?
  /// Why the pinned unit is down, and when to start it again.
  var pinFailure: (reason: String, retryAt: Instant)?
  var replies: [GuardReply] = []
  /// Replies that promise that the unit has no processes left, held back until it has stopped.
  private var deferred: [GuardReply] = []
  private var reported: [HostCondition] = []
  private var nextReport = Instant(nanoseconds: 0)

  package private(set) var nextStep = Instant.distantFuture
  package private(set) var isFinished = false

  package init(unit: String) { self.unit = unit }

  var units: [UnitStatus] { snapshot?.units ?? [] }

  /// After how much silence systemd must run the kill script. It shrinks towards the end of a stop,
  /// so that the deadline holds even if the supervisor hangs just before it would have killed.
  package func watchdogTimeout(at now: Instant) -> TimeSpan {
    guard case .stopping(let stop) = phase, now < stop.deadline else {
      return Limits.watchdog.upperBound
    }
    return Self.clamp(stop.deadline.since(now + Limits.killAllowance), to: Limits.watchdog)
  }

  package mutating func receive(
    _ request: GuardRequest, on host: inout some UnitHost, at now: Instant
  ) {
    guard !isClosed else { return }
    expireLease(at: now)
    switch request {
    case .hello(let hello), .serve(let hello):
      guard case .awaitingHandshake = phase else { return }
      stopTimeout = .seconds(UInt64(hello.lifetimeSeconds))
      self.hello = hello
      guard !adoptPin(for: hello, on: host, at: now) else { return }
      enter(.stopping(Stop(began: now, deadline: now + stopTimeout)))
      replyWhenStopped(.ready([]))
    case .pin(let wanted):
      let rejection = setPin(wanted, on: &host, at: now)
      replies.append(.pinned(pin, rejection: rejection))
    case .unpin(let term, let until): unpin(term, until: until, on: &host, at: now)
    case .claim(let term, let until), .forceClaim(let term, let until):
      guard pin == nil else {
        return replies.append(.refused(term, .unavailable("\(unit) is pinned")))
      }
      if case .awaitingHandshake = phase {
        return replies.append(.refused(term, .unavailable("the claim preceded the handshake")))
      }
      guard now < until else { return replies.append(.refused(term, .late)) }
      if lease?.term != term { endLease(at: now) }
      lease = Lease(term: term, until: max(until, lease?.until ?? until))
    case .renew(let term, let until):
      guard pin == nil, let old = lease, old.term == term else { return }
      lease?.until = max(old.until, until)
      replies.append(.renewed(term, until: max(old.until, until)))
    case .release(let term):
      guard removePin(on: &host) else { return close(because: "cannot unpin \(unit)") }
      if let lease, lease.term > term { replyWhenStopped(.lost(lease.term, .deleted)) }
      endLease(at: now)
      replyWhenStopped(.released(term))
    case .close:
      isClosed = true
      if pin == nil { endLease(at: now) }
    case .update(let hello):
      replies.append(.updated(rejection: setStopTimeout(.seconds(UInt64(hello.lifetimeSeconds)))))
    case .probe, .announce, .releaseNotice, .tickle, .detect, .forward, .flows, .drain, .resume,
      .checkPath, .stand, .withdraw, .vouch:
      break
    }
  }

  /// Applies a new stop timeout, or returns why it cannot. The systemd watchdog needs no update,
  /// because its timeout is derived from each stop's deadline.
  private mutating func setStopTimeout(_ timeout: TimeSpan) -> String? {
    switch phase {
    case .awaitingHandshake: return "the update preceded the handshake"
    // The next holder must wait for the deadline with which this stop began.
    case .stopping: return "\(unit) is stopping"
    case .stopped, .running: stopTimeout = timeout
    }
    return nil
  }

  /// Takes the result of the request in progress: nil if its query failed or timed out.
  package mutating func complete(_ result: UnitSnapshot?, at now: Instant) {
    isRequestInProgress = false
    guard let result else { return }
    (snapshot, observedAt, isSnapshotCurrent) = (result, requestedAt, isRequestCurrent)
    nextReport = now
    guard isSnapshotCurrent, case .running(var run) = phase else { return }
    let failure = run.observe(result, at: now)
    phase = .running(run)
    if let failure { return fail(failure, at: now) }
    if run.changingSince == nil { pinFailure = nil }
  }

  /// Compares the host with the lease, acts on the difference, and returns the replies to send.
  package mutating func step(on host: inout some UnitHost, at now: Instant) -> [GuardReply] {
    if case .awaitingHandshake = phase {
      isFinished = isClosed
      return takeReplies()
    }
    if isClosed, pin != nil {
      isFinished = true
      return takeReplies()
    }
    expireLease(at: now)
    retryPinnedUnit(on: &host, at: now)
    nextStep = min(now + Limits.idleCgroupPollInterval, lease?.until ?? .distantFuture)
    if case .running(let run) = phase { watch(run, on: host, at: now) }
    let remnants = isRunning ? [] : remnants(on: host)
    if case .stopped = phase, !remnants.isEmpty {
      host.log("stopping what runs without a lease: \(remnants.joined(separator: ", "))")
      enter(.stopping(Stop(began: now, deadline: now + stopTimeout)))
    }
    if case .stopping(let stop) = phase { advance(stop, remnants, on: &host, at: now) }
    if case .stopped = phase {
      replies += deferred
      (deferred, isFinished) = ([], isClosed)
      startIfClaimed(on: &host, at: now)
    }
    if !isFinished { submitRequest(to: &host, at: now) }
    // Send host conditions first, so that kvnode knows them when it handles the replies. If pinned,
    // send replies first: kvnode assumes no pin if a condition precedes the pin report.
    let conditions = report(conditions(remnants: remnants, at: now), at: now)
    return pin == nil ? conditions + takeReplies() : takeReplies() + conditions
  }

  mutating func enter(_ next: Phase) {
    (phase, isSnapshotCurrent, isRequestCurrent) = (next, false, false)
  }

  private mutating func expireLease(at now: Instant) {
    guard let lease, now >= lease.until else { return }
    replyWhenStopped(.lost(lease.term, .expired))
    endLease(at: now)
  }

  mutating func fail(_ failure: String, at now: Instant) {
    guard pin == nil else {
      let retryAt = min(pinFailure?.retryAt ?? .distantFuture, now + Limits.pinnedRetry)
      pinFailure = (failure, retryAt)
      if case .running(var run) = phase {
        run.noteChange(at: now)
        phase = .running(run)
      }
      return
    }
    if let lease { replyWhenStopped(.lost(lease.term, .deleted)) }
    endLease(at: now, failure: failure)
  }

  private mutating func endLease(at now: Instant, failure: String? = nil) {
    guard let ended = lease.take(), isRunning else { return }
    let deadline = min(now, ended.until) + stopTimeout
    enter(.stopping(Stop(began: now, deadline: deadline, failure: failure)))
  }

  private mutating func startIfClaimed(on host: inout some UnitHost, at now: Instant) {
    guard let term = lease?.term, let snapshot else { return }
    if snapshot.needsReload, snapshot.rejection == nil { return }
    if let reason = snapshot.rejection ?? host.setPermit(true) {
      lease = nil
      return replies.append(.refused(term, .unavailable(reason)))
    }
    enter(.running(UnitRun(unit, from: units, at: now)))
  }

  private mutating func watch(_ run: UnitRun, on host: some UnitHost, at now: Instant) {
    var run = run
    var failure: String?
    for status in units where status.isEssential && status.state == .active {
      guard let processes = host.processes(of: status) else { continue }
      if let main = status.mainProcess {
        if !processes.contains(main) { run.noteChange(at: now) }
      } else if isSnapshotCurrent, status.job == nil {
        let found = run.observeProcesses(
          of: status, exist: !processes.isEmpty, observedAt: observedAt, at: now)
        failure = failure ?? found
      }
    }
    phase = .running(run)
    if let failure = failure ?? run.timeout(at: now, stopTimeout: stopTimeout) {
      return fail(failure, at: now)
    }
    guard run.hasStarted, let held = lease, !held.isConfirmed else { return }
    lease?.isConfirmed = true
    replies.append(.claimed(held.term))
  }

  private mutating func advance(
    _ stop: Stop, _ remnants: [String], on host: inout some UnitHost, at now: Instant
  ) {
    var stop = stop
    if !stop.isPermitRemoved { stop.isPermitRemoved = host.setPermit(false) == nil }
    let isSettled = isSnapshotCurrent && units.allSatisfy { $0.job != .start }
    if stop.isPermitRemoved, isSettled, remnants.isEmpty {
      if let failure = stop.failure { host.log(failure) }
      phase = .stopped
      return
    }
    let allowance = stop.hasKilled ? Limits.finalKillAllowance : Limits.killAllowance
    if now + allowance >= stop.deadline {
      for status in units { host.kill(status) }
      if !stop.hasKilled { host.log("\(unit) did not stop in time; killing its processes") }
      stop.hasKilled = true
    }
    if now >= stop.deadline, let waiting = lease.take() {
      replies.append(.refused(waiting.term, .unavailable(describe(stop, remnants, at: now))))
    }
    phase = .stopping(stop)
    nextStep = min(nextStep, now + Limits.stoppingCgroupPollInterval)
  }

  private mutating func submitRequest(to host: inout some UnitHost, at now: Instant) {
    guard !isRequestInProgress else { return }
    var request = SystemdRequest.query
    var busySince: Instant?
    switch phase {
    case .awaitingHandshake, .stopped: break
    case .running(let run):
      busySince = run.changingSince
      if !run.isStartQueued { request = .start }
    case .stopping(let stop):
      // SIGKILL usually ends the stop, so poll systemd frequently again once it has been sent.
      busySince = stop.hasKilled ? stop.deadline : stop.began
      let unstopped = units.filter {
        !isSnapshotCurrent || $0.job == .start || !$0.isDown && $0.job == nil
      }
      let names = snapshot == nil ? [unit] : unstopped.map(\.name)
      if !names.isEmpty { request = .stop(names) }
    }
    // Retry a failed systemd query early, before the last snapshot becomes too old to trust.
    let isRetry = observedAt < requestedAt || snapshot?.needsReload == true
    let interval =
      busySince.map { Self.clamp(requestedAt.since($0) / 4, to: Limits.busySystemdQueryInterval) }
      ?? (isRetry ? Limits.busySystemdQueryInterval.upperBound : Limits.idleSystemdQueryInterval)
    guard !isRequestCurrent || now >= requestedAt + interval else {
      nextStep = min(nextStep, requestedAt + interval)
      return
    }
    (requestedAt, isRequestInProgress, isRequestCurrent) = (now, true, true)
    host.submit(request)
  }

  private mutating func report(_ conditions: [HostCondition], at now: Instant) -> [GuardReply] {
    defer { nextStep = min(nextStep, nextReport) }
    let isUnchanged = conditions.elementsEqual(reported) {
      $0.status == $1.status && $0.reason == $1.reason
    }
    guard !isUnchanged || now >= nextReport else { return [] }
    (reported, nextReport) = (conditions, now + HostCondition.reportInterval)
    return conditions.map(GuardReply.condition)
  }

  private mutating func replyWhenStopped(_ reply: GuardReply) {
    guard !deferred.contains(reply) else { return }
    // Drop the second-oldest reply, because the oldest may be `ready`, which is sent only once.
    if deferred.count == Limits.deferredReplies { deferred.remove(at: 1) }
    deferred.append(reply)
  }

  private mutating func takeReplies() -> [GuardReply] {
    defer { replies = [] }
    return replies
  }

  private static func clamp(_ span: TimeSpan, to range: ClosedRange<TimeSpan>) -> TimeSpan {
    min(max(span, range.lowerBound), range.upperBound)
  }
}
