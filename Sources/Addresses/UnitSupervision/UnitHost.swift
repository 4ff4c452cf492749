package import GuardProtocol

/// systemd and the cgroup hierarchy, as `UnitSupervisor` uses them. No method blocks.
///
/// The supervisor relies on these facts about systemd, and a model must reproduce them:
/// - Starting or stopping a unit only queues a job, which replaces the unit's previous job. A stop
///   or restart propagates to the members, but a wrapper becomes inactive before they do.
/// - Without the permit, a start job ends without running anything.
/// - A restart keeps its job until the unit is active again. Each start has a new invocation ID.
/// - A unit that is not down can get new processes although its cgroup is empty: `ExecStop=`,
///   `ExecStopPost=` (also after SIGKILL) and, unless it was told to stop, `Restart=`.
/// - A unit that is down can still have processes (`KillMode=process` or `none`).
/// - While systemd reloads or re-executes, requests wait or fail. Cgroups keep working.
/// - If the supervisor dies, or is silent for `UnitSupervisor.watchdogTimeout`, systemd runs the
///   kill script. It removes the permit, stops the members and kills their processes until all are
///   down. Only then does kvnode's socket close, and only then can another supervisor start.
/// - While the pin record exists, systemd does none of that, and only closes the socket.
package protocol UnitHost {
  /// Starts a request. Its result must be passed to `UnitSupervisor.complete` later, within a
  /// bounded time. At most one request is in progress.
  mutating func submit(_ request: SystemdRequest)
  /// Creates or removes the file without which no member starts. Returns the error, if any.
  mutating func setPermit(_ isPermitted: Bool) -> String?
  /// The record that an earlier supervisor has left since the host booted.
  func storedPin() -> StoredUnitPin
  /// Atomically writes or removes the pin record. Returns the error, if any.
  mutating func storePin(_ record: PinRecord?) -> String?
  /// The processes in the unit's cgroup and its descendants, or nil if they cannot be read.
  func processes(of unit: UnitStatus) -> [Int32]?
  /// Sends SIGKILL to those processes, without systemd's help.
  mutating func kill(_ unit: UnitStatus)
  mutating func log(_ line: String)
}

package enum StoredUnitPin: Hashable, Sendable {
  case absent
  case present(PinRecord)
  case unreadable(String)
}

/// Every request ends with a query, which yields a `UnitSnapshot`.
package enum SystemdRequest: Hashable, Sendable {
  case query
  /// Queues a start job for the managed unit.
  case start
  /// Queues a stop job for each of these units.
  case stop([String])
}
