internal import Determinism

enum Limits {
  /// A reconciler does bounded steps, but this many without the clock advancing are a busy loop.
  static let wakeupsPerInstant = 1000
  /// The scheduling delay between two processes on a host at ease.
  static let socketDelay = TimeSpan.milliseconds(1)
  /// A stalled claim may arrive after the end of the VIP's lease.
  static let claimStall = TimeSpan.milliseconds(500)
  /// The time to spawn systemctl and get its response.
  static let systemctlDelay = TimeSpan.milliseconds(20)
  /// systemd coalesces its timers, watchdogs included, by this much.
  static let timerAccuracy = TimeSpan.milliseconds(250)
  /// Linux looks for expired addresses once a second, on a timer with some slack.
  static let addressExpiryLateness = TimeSpan.milliseconds(1200)
  /// A fence is not opened for less than three jiffies at 250 Hz, plus the time of the call.
  static let shortestOpening = TimeSpan.milliseconds(13)
  /// `RestartSec=` and `WatchdogSec=` of the packaged guard.
  static let guardRestart = TimeSpan.milliseconds(100)
  static let guardWatchdog = TimeSpan.seconds(2)
  /// Enough long-lived connections that a change of backends affects some, even with affinity.
  static let clientHosts: Range<UInt8> = 231..<239
  static let clientPorts: Range<UInt16> = 40_000..<40_003
  /// How long two hosts that hear each other may hold an address that needs no quorum.
  static let electionOverlap = TimeSpan.seconds(1)
  /// How long status may be wrong.
  static let statusLag = TimeSpan.seconds(5)
  /// Interference must often outlast `statusLag`, or no wrong status would be noticed.
  static let interference = TimeSpan.seconds(10)
  /// How long a working guard may take to notice, without an event, that its rules were replaced.
  static let ruleRepair = TimeSpan.seconds(1)
}
