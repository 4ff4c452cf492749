internal import ClientProtocol
package import Determinism

/// The outcome of writing, syncing and reading back one page in the data directory.
package enum DiskProbeResult: Hashable, Sendable {
  case synced(in: TimeSpan)
  case failed(String)
  /// The probe lacked space or a file descriptor, which says nothing about the disk's speed.
  case skipped
}

/// Measures this node's disk and scheduling delay, also while it is idle, and compares them with
/// those of the fastest other voter.
struct HostMonitor: Sendable {
  private var syncs = SampleWindow(capacity: 5, maxAge: .seconds(60))
  private var delays = SampleWindow(capacity: 50, maxAge: .seconds(10))
  private var roundsSinceProbe = Limits.diskProbeRounds
  private var isProbing = false
  private var diskError: String?
  /// When the log counts as idle. Nil from then until its next write.
  private var idleTime: Instant?
  var cpuPercent: UInt64 = 0

  private(set) var syncTime: TimeSpan?
  private(set) var schedulingDelay: TimeSpan?
  private(set) var conditions: [NodeCondition] = []
  /// The delay that this host adds to a write. Zero unless its disk or CPU is slow or has failed.
  private(set) var slowdown = TimeSpan.zero

  /// Starts the idle timer, because the end of the recovered log may not be recorded on disk yet.
  init(at now: Instant) { logSynced(at: now) }

  /// Counts rounds and not time, so that a pause of the process does not look like a hung disk.
  var isDiskHung: Bool { isProbing && roundsSinceProbe >= Limits.hungProbeRounds }

  mutating func timerFired(lateBy delay: TimeSpan, at now: Instant) { delays.add(delay, at: now) }

  mutating func logSynced(at now: Instant) { idleTime = now + Limits.idleLog }

  /// Returns true once after each burst of writes.
  mutating func logBecameIdle(at now: Instant) -> Bool {
    guard let idleTime, now >= idleTime else { return false }
    self.idleTime = nil
    return true
  }

  mutating func diskProbed(_ result: DiskProbeResult, at now: Instant) {
    (isProbing, diskError) = (false, nil)
    if case .synced(let time) = result { syncs.add(time, at: now) }
    if case .failed(let cause) = result { diskError = cause }
  }

  /// - Parameters:
  ///   - bestSync: The least `syncTime` among the other voters. `bestDelay` is its counterpart.
  mutating func runRound(bestSync: TimeSpan?, bestDelay: TimeSpan?, _ node: inout ReplicaState) {
    roundsSinceProbe += 1
    if !isProbing, roundsSinceProbe >= Limits.diskProbeRounds {
      (isProbing, roundsSinceProbe, node.effects.probesDisk) = (true, 0, true)
    }
    let hasFailed = node.diskIsHung || diskError != nil
    syncTime = hasFailed ? nil : syncs.percentile(50, at: node.now)
    schedulingDelay = delays.percentile(50, at: node.now)
    slowdown = hasFailed ? Limits.failureSlowdown : .zero
    conditions = diskError.map { [NodeCondition(.diskError, "cannot test its disk: \($0)")] } ?? []
    let delay = schedulingDelay ?? .zero
    // Compare the lower quartile: it rises later than the peers' medians, so no node is reported
    // when all disks slow down together.
    if let syncTime, let bestSync, let usual = syncs.percentile(25, at: node.now),
      usual > bestSync * Limits.slowFactor + Limits.slowSync + delay * 2
    {
      report(.diskSlow, "has a slow disk: a sync takes", syncTime, against: bestSync)
    }
    // Tolerate 1 ms more per percent of CPU used. A busy node is not starved, and moving leadership
    // would only move its load.
    if let bestDelay,
      delay > bestDelay * Limits.slowFactor + Limits.slowScheduling + .milliseconds(cpuPercent)
    {
      report(.cpuSlow, "is short of CPU time: it waits", delay, against: bestDelay)
    }
  }

  private mutating func report(
    _ code: HealthCode, _ finding: String, _ own: TimeSpan, against best: TimeSpan
  ) {
    slowdown = slowdown + own
    let other = best.milliseconds == 0 ? "under 1" : "\(best.milliseconds)"
    let message = "\(finding) \(own.milliseconds) ms, against \(other) ms on the fastest voter"
    conditions.append(NodeCondition(code, message))
  }
}
