import Determinism

extension Limits {
  /// systemctl can wait 25 s for a response that a re-executed systemd never sends. A response
  /// later than this would be too old to be evidence.
  static let systemctlTimeout = TimeSpan.seconds(3)
  /// A reload runs generators, which can take many seconds.
  static let reloadTimeout = TimeSpan.seconds(30)
  /// The pause after a reload, in case other software keeps removing the drop-ins.
  static let reloadInterval = TimeSpan.seconds(5)
  /// The size of systemctl's output or of a list of processes: over 100,000 process IDs.
  static let unitTextBytes = 1 << 20
  /// Cgroups below one unit. Container managers create a few per container.
  static let cgroupsPerUnit = 4096
  /// The maximum `systemctl show` runs per inspection. Each finds one more level of the units that
  /// belong to the managed unit, and the next inspection continues from there.
  static let inspectionRounds = 16
  /// Packets from kvnode per iteration, so that a flood cannot delay a kill.
  static let unitPacketsPerIteration = 64
  /// Replies that wait for a kvnode that is not reading. Beyond this, the connection is ended.
  static let unitReplyBacklog = 1024

  /// The longest that a reboot lets a managed unit run while it waits for the handover.
  static let shutdownDelaySeconds = 30
}
