package import Determinism

/// The state of one systemd unit.
package struct UnitStatus: Hashable, Sendable {
  /// systemd's `ActiveState`. A unit that reloads is active.
  package enum State: Hashable, Sendable {
    case inactive, activating, active, deactivating, failed
    /// The unit has ended, and waits for `RestartSec=`.
    case awaitingRestart
  }

  package enum Job: Hashable, Sendable {
    /// A start or a restart.
    case start
    case stop
  }

  package let name: String
  package var state: State
  package var job: Job?
  /// Identifies the latest start. May be empty while the unit is down.
  package var invocation = ""
  package var mainProcess: Int32?
  /// How often `Restart=` has restarted the unit since it was last started by a request.
  package var automaticRestarts = 0
  /// Whether the service needs this unit to keep running. False for a timer's job, for example.
  package var isEssential = true
  /// The unit is a oneshot that does nothing itself, and so serves only while a member runs.
  package var isOneshot = false
  /// Whether the unit is a oneshot or not a service, and so may be active without any process.
  package var runsToCompletion = false
  /// `TimeoutStartSec=`, or nil if it is infinite.
  package var startTimeout: TimeSpan?
  /// The path of the cgroup within its hierarchy, or nil if this type of unit has none.
  package var cgroup: String?

  package init(_ name: String, _ state: State, job: Job? = nil) {
    (self.name, self.state, self.job) = (name, state, job)
  }

  /// Whether systemd will run nothing for the unit until it is started again.
  package var isDown: Bool { state == .inactive || state == .failed }
}
