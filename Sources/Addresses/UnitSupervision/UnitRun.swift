internal import Determinism

/// Follows a unit from its start under one lease, and tells a restart from a failure.
struct UnitRun: Sendable {
  /// Tracks one start of a service for which systemd knows no main process.
  private struct Daemon: Sendable {
    let invocation: String
    let seenAt: Instant
    /// Whether the unit has shown a lasting process, whose exit is then a failure. Nil if its
    /// processes exited early and were only helpers.
    var isEstablished: Bool? = false
    var goneSince: Instant?
    /// Whether the unit should have a daemon, but no process has been seen.
    var isAbsent = false
  }

  private let unit: String
  private var daemons = SortedMap<String, Daemon>()
  private let began: Instant
  private var restartLimit = Limits.restart
  private var previous: [UnitStatus]
  /// The essential units that have run under this lease, and so must keep running.
  private var expected: [String] = []
  private var rejectedStarts = 0
  private var crashes: [Instant] = []
  private var stoppedSince: Instant?

  private(set) var isStartQueued = false
  private(set) var hasStarted = false
  /// When the current start or restart was noticed. Nil while the unit runs.
  private(set) var changingSince: Instant?

  init(_ unit: String, from units: [UnitStatus], at now: Instant) {
    (self.unit, previous, began, changingSince) = (unit, units, now, now)
  }

  /// Warns of an active unit without a process. An init script need not have a daemon, so this is
  /// not a failure.
  var warning: String? {
    daemons.first { $1.isAbsent }.map { Self.failure($0.0, "is active without a process") }
  }

  mutating func noteChange(at now: Instant) { changingSince = changingSince ?? now }

  /// Judges an active unit by its cgroup, because an init script's unit stays active after its
  /// daemon has died. Returns the failure, if any.
  /// - Parameter observedAt: when `status` was requested.
  mutating func observeProcesses(
    of status: UnitStatus, exist: Bool, observedAt: Instant, at now: Instant
  ) -> String? {
    var daemon =
      daemons[status.name].flatMap { $0.invocation == status.invocation ? $0 : nil }
      ?? Daemon(invocation: status.invocation, seenAt: now)
    defer { daemons[status.name] = daemon }
    guard !exist else {
      (daemon.goneSince, daemon.isAbsent) = (nil, false)
      if daemon.isEstablished == false,
        !status.runsToCompletion || now >= daemon.seenAt + Limits.helperLifetime
      {
        daemon.isEstablished = true
      }
      return nil
    }
    guard daemon.isEstablished == true else {
      daemon.isAbsent = !status.runsToCompletion
      if status.runsToCompletion { daemon.isEstablished = nil }
      return nil
    }
    let since = daemon.goneSince ?? now
    daemon.goneSince = since
    noteChange(at: now)
    return observedAt >= since + Limits.stoppedGrace
      ? Self.failure(status.name, "has no process left") : nil
  }

  /// The failure, if a start or restart has exceeded its time limit.
  func timeout(at now: Instant, stopTimeout: TimeSpan) -> String? {
    guard let changingSince else { return nil }
    let startLimits = previous.filter(\.isEssential).compactMap {
      $0.startTimeout ?? ($0.isOneshot && $0.state == .active ? nil : Limits.start)
    }
    let limit = hasStarted ? restartLimit + stopTimeout : startLimits.max() ?? Limits.start
    guard now >= changingSince + limit else { return nil }
    let verb = hasStarted ? "restart" : "start"
    return Self.failure(unit, "did not \(verb) within \(limit.milliseconds / 1000) s")
  }

  /// Takes a snapshot that was requested during this run. Returns the failure, if any.
  mutating func observe(_ snapshot: UnitSnapshot, at now: Instant) -> String? {
    if !isStartQueued, let error = snapshot.jobError {
      rejectedStarts += 1
      return rejectedStarts < Limits.startAttempts ? nil : "cannot start \(unit): \(error)"
    }
    isStartQueued = true
    defer { previous = snapshot.units }
    let essential = snapshot.units.filter(\.isEssential)
    var hasRestarted = false
    var watched: [UnitStatus] = []
    for status in essential {
      let old = previous.first { $0.name == status.name }
      let isNewRun = !status.invocation.isEmpty && status.invocation != old?.invocation
      if expected.contains(status.name), let old {
        hasRestarted = hasRestarted || isNewRun
        if isCrashLoop(adding: status.automaticRestarts - old.automaticRestarts, at: now) {
          return Self.failure(status.name, "keeps crashing")
        }
      } else if status.isDown, !isNewRun, status.name != essential.first?.name {
        continue
      }
      watched.append(status)
    }
    expected = watched.map(\.name)
    if let failure = checkStopped(watched, in: snapshot, at: now) { return failure }
    let isSteady =
      watched.allSatisfy { $0.state == .active && $0.job == nil }
      && (hasStarted || essential.allSatisfy { $0.job == nil })
    // A restart that fell between two queries is reported too, until the next query.
    guard isSteady, !(hasRestarted && changingSince == nil) else {
      noteChange(at: now)
      return nil
    }
    if !hasStarted {
      if watched.count == 1, watched[0].isOneshot, essential.count > 1 {
        return Self.failure(essential[1].name, "failed to start")
      }
      restartLimit = restartLimit + now.since(began)
    }
    (hasStarted, changingSince) = (true, nil)
    return nil
  }

  private mutating func isCrashLoop(adding count: Int, at now: Instant) -> Bool {
    crashes.removeAll { $0 + Limits.crashWindow < now }
    crashes += repeatElement(now, count: min(max(count, 0), Limits.crashes))
    return crashes.count >= Limits.crashes
  }

  private mutating func checkStopped(
    _ units: [UnitStatus], in snapshot: UnitSnapshot, at now: Instant
  ) -> String? {
    let stopped = units.filter {
      $0.job == .stop || $0.job == nil && $0.state != .active && $0.state != .activating
    }
    if let failed = stopped.first(where: { hasStarted ? $0.state == .failed : $0.isDown }) {
      return Self.failure(failed.name, hasStarted ? "failed" : "failed to start")
    }
    let unexplained = stopped.first {
      !snapshot.isPackageManagerRunning || $0.state == .awaitingRestart
    }
    stoppedSince = unexplained == nil ? nil : stoppedSince ?? now
    guard let unexplained, let stoppedSince, now >= stoppedSince + Limits.stoppedGrace else {
      return nil
    }
    return Self.failure(unexplained.name, "stopped")
  }

  private static func failure(_ unit: String, _ event: String) -> String {
    "\(unit) \(event); see journalctl -u \(unit)"
  }
}
