internal import Determinism
internal import GuardProtocol

extension UnitSupervisor {
  private static let noResponse = "systemd does not respond; see systemctl status"

  /// Describes each unit that has processes, or for which systemd may still spawn some.
  func remnants(on host: some UnitHost) -> [String] {
    units.compactMap { status in
      guard let processes = host.processes(of: status) else {
        return "\(status.name) (its cgroup is unreadable)"
      }
      guard !processes.isEmpty else { return status.isDown ? nil : status.name }
      let named = processes.sorted().prefix(Limits.namedProcesses).map { String($0) }
      return "\(status.name) (PID \(named.joined(separator: " ")))"
    }
  }

  /// Why a stop has not ended.
  func describe(_ stop: Stop, _ remnants: [String], at now: Instant) -> String {
    guard now >= stop.deadline else { return "\(unit) is stopping" }
    guard stop.isPermitRemoved else {
      return "cannot remove \(SystemdUnitPaths.permit(of: unit)); remove it by hand"
    }
    guard !remnants.isEmpty else { return "cannot confirm the stop of \(unit): \(Self.noResponse)" }
    return "\(remnants.joined(separator: ", ")) outlived the stop timeout; see systemctl status, "
      + "or reboot the host"
  }

  func conditions(remnants: [String], at now: Instant) -> [HostCondition] {
    let manageable =
      if let rejection = snapshot?.rejection ?? (isRunning ? nil : snapshot?.obstacle) {
        observed(.unitManageable, .isFalse, rejection, at: now)
      } else if snapshot?.needsReload == true, !isRunning {
        observed(.unitManageable, .unknown, "waiting for systemctl daemon-reload", at: now)
      } else {
        observed(.unitManageable, .isTrue, warning ?? "", at: now)
      }
    var contained = HostCondition(.unitContained, .isTrue, at: now)
    var active = HostCondition(.unitActive, .unknown, "\(unit) is not started", at: now)
    switch phase {
    case .awaitingHandshake, .stopped: contained = observed(.unitContained, .isTrue, at: now)
    case .stopping(let stop):
      let reason = describe(stop, remnants, at: now)
      contained = HostCondition(.unitContained, .isFalse, reason, at: now)
      if let failure = stop.failure {
        active = HostCondition(.unitActive, .isFalse, failure, at: now)
      }
    case .running(let run):
      let change = "\(unit) is \(run.hasStarted ? "restarting" : "starting")"
      active =
        run.changingSince == nil
        ? observed(.unitActive, .isTrue, at: now)
        : HostCondition(.unitActive, .unknown, change, at: now)
      if let reason = pinFailure?.reason {
        active = HostCondition(.unitActive, .isFalse, reason, at: now)
      }
    }
    return [manageable, contained, active]
  }

  private var warning: String? {
    guard case .running(let run) = phase else { return snapshot?.warning }
    return snapshot?.obstacle ?? run.warning ?? snapshot?.warning
  }

  var isRunning: Bool { if case .running = phase { true } else { false } }

  /// A condition whose evidence is the latest snapshot.
  private func observed(
    _ kind: HostCondition.Kind, _ status: HostCondition.Status, _ reason: String = "",
    at now: Instant
  ) -> HostCondition {
    guard snapshot != nil, now < observedAt + HostCondition.validity else {
      let cause = snapshot == nil ? "waiting for systemd to describe \(unit)" : Self.noResponse
      return HostCondition(kind, .unknown, cause, at: now)
    }
    return HostCondition(kind, status, reason, at: observedAt)
  }
}
