package import Determinism

package enum Limits {
  /// How often systemd is queried at rest. Each query costs a process, and the next result must
  /// arrive within `HostCondition.validity`.
  static let idleSystemdQueryInterval = TimeSpan.milliseconds(1750)
  /// The shortest and longest interval between queries while a unit changes state. The interval
  /// grows with the wait, so that a quick change is seen quickly and a slow one costs little.
  static let busySystemdQueryInterval = TimeSpan.milliseconds(20)...TimeSpan.milliseconds(400)
  /// How often cgroups are read at rest. This is the time to notice a crash.
  static let idleCgroupPollInterval = TimeSpan.milliseconds(250)
  /// How often cgroups are read during a stop. A process that systemd spawns after the stop
  /// timeout runs for this long.
  static let stoppingCgroupPollInterval = TimeSpan.milliseconds(10)
  /// Processes are killed this long before the stop timeout, so that they have exited by then.
  package static let killAllowance = TimeSpan.milliseconds(500)
  /// From this long before the stop timeout, new processes are killed too. Until then,
  /// `ExecStopPost=` can clean up after the first kill.
  static let finalKillAllowance = TimeSpan.milliseconds(250)
  /// The supervisor's watchdog. systemd's timers fire up to 250 ms late, and that plus the lower
  /// bound is within `killAllowance`. The upper bound is within the shortest stop timeout.
  static let watchdog = TimeSpan.milliseconds(200)...TimeSpan.seconds(1)
  /// How long a unit may be stopping or stopped with no start queued. This covers `stop` followed
  /// by `start`, and the usual values of `RestartSec=`.
  package static let stoppedGrace = TimeSpan.milliseconds(1500)
  /// A restart may take this long, plus the stop timeout, plus the duration of the first start.
  package static let restart = TimeSpan.seconds(30)
  /// The time limit of a start if `TimeoutStartSec=` sets none. It allows for database recovery.
  package static let start = TimeSpan.seconds(300)
  /// A start request can fail because systemd re-executes, but not this often in a row.
  static let startAttempts = 3
  /// This many automatic restarts within `crashWindow` are a crash loop. systemd's own rate limit
  /// is off for managed units, because it would also reject takeovers.
  package static let crashes = 3
  package static let crashWindow = TimeSpan.seconds(60)
  /// How long a pinned unit stays down after a failure. No other host can take over, so it is
  /// started again, but not in a tight loop.
  package static let pinnedRetry = TimeSpan.seconds(10)
  /// The most replies kept until a stop ends. kvnode waits only for the latest ones.
  static let deferredReplies = 16
  /// Process IDs per unit in a message, which must fit in a status line.
  static let namedProcesses = 4
  /// Units per query. Each costs systemd a few milliseconds.
  package static let units = 128
  /// Nested slices. A slice's name has at most 255 bytes, and two for each level.
  static let sliceDepth = 128
  /// Words of an inline shell script that are searched for a launcher such as `docker run`.
  static let commandWords = 256

  /// How long a process left behind by a oneshot unit must live to count as its daemon.
  static let helperLifetime = TimeSpan.seconds(30)
}
