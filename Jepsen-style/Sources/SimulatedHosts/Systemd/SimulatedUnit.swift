internal import Determinism
internal import UnitSupervision

/// One systemd service, with its job and its cgroup.
struct SimulatedUnit {
  struct Process {
    let id: Int32
    var exitsAt = Instant.distantFuture
    /// The process is in uninterruptible sleep until then, so that not even SIGKILL ends it.
    var stuckUntil = Instant(nanoseconds: 0)

    var end: Instant { max(exitsAt, stuckUntil) }
  }

  private(set) var status: UnitStatus
  private var cgroup: [Process] = []
  private var lastProcessID: Int32 = 100
  private var mustStopFirst = false
  private var hasRunStopPost = false
  private var hasCrashed = false
  private var activeAt = Instant.distantFuture
  /// Whether the main process accepts connections but never responds. A restart cures it.
  var isHung = false
  /// Whether stopping takes longer than Quoin allows.
  var stopsSlowly = false
  private let hasStopPost: Bool
  /// `KillMode=process`, with a worker that outlives the main process.
  private let leavesWorker: Bool

  init(wrapper name: String) {
    self.init(name, hasStopPost: false, leavesWorker: false)
    status.isOneshot = true
  }

  init(_ name: String, hasStopPost: Bool, leavesWorker: Bool) {
    status = UnitStatus(name, .inactive)
    status.cgroup = name
    (self.hasStopPost, self.leavesWorker) = (hasStopPost, leavesWorker)
  }

  func processes(at now: Instant) -> [Process] { cgroup.filter { now < $0.end } }

  func responds(at now: Instant) -> Bool {
    status.state == .active && !isHung && (status.isOneshot || isAlive(status.mainProcess, at: now))
  }

  func nextChange(after now: Instant) -> Instant {
    (cgroup.map(\.end) + [activeAt]).filter { $0 > now }.min() ?? .distantFuture
  }

  mutating func queue(_ job: UnitStatus.Job, restarting: Bool = false) {
    (status.job, mustStopFirst) = (job, restarting)
  }

  mutating func kill(at now: Instant) {
    for index in cgroup.indices {
      cgroup[index].exitsAt = min(cgroup[index].exitsAt, now + .milliseconds(1))
    }
  }

  mutating func makeUnkillable(until end: Instant, at now: Instant) {
    for index in cgroup.indices where now < cgroup[index].end { cgroup[index].stuckUntil = end }
  }

  mutating func losePower() {
    cgroup = []
    (status.state, status.job, status.mainProcess) = (.inactive, nil, nil)
  }

  /// Makes one state transition, if one is due.
  mutating func advance(isPermitted: Bool, _ context: HostContext) -> Bool {
    let now = context.now
    switch status.state {
    case .inactive, .failed, .awaitingRestart:
      guard let job = status.job else { return false }
      if job == .start, isPermitted { start(context) } else { status.job = nil }
    case .activating, .active:
      hasCrashed = !status.isOneshot && !isAlive(status.mainProcess, at: now)
      if hasCrashed || mustStopFirst || status.job == .stop {
        if hasCrashed, status.state == .activating { status.job = nil }
        terminate(context)
      } else {
        guard now >= activeAt, status.job != nil else { return false }
        (status.state, status.job) = (.active, nil)
      }
    case .deactivating:
      guard !isAlive(hasRunStopPost ? lastProcessID : status.mainProcess, at: now) else {
        return false
      }
      status.mainProcess = nil
      if hasStopPost, !hasRunStopPost {
        hasRunStopPost = true
        spawn(until: now + stopDuration(context), at: now)
      } else {
        status.state = hasCrashed ? .failed : .inactive
      }
    }
    return true
  }

  private mutating func start(_ context: HostContext) {
    let now = context.now
    (status.state, mustStopFirst, isHung, activeAt) = (.activating, false, false, now)
    status.invocation = String(context.random.below(1 << 40))
    guard !status.isOneshot else { return }
    if leavesWorker { spawn(until: .distantFuture, at: now) }
    spawn(until: .distantFuture, at: now)
    status.mainProcess = lastProcessID
    activeAt = now + context.random.span(from: .milliseconds(1), to: .milliseconds(200))
  }

  private mutating func terminate(_ context: HostContext) {
    (status.state, hasRunStopPost) = (.deactivating, false)
    guard let main = cgroup.firstIndex(where: { $0.id == status.mainProcess }) else { return }
    cgroup[main].exitsAt = min(cgroup[main].exitsAt, context.now + stopDuration(context))
  }

  private func stopDuration(_ context: HostContext) -> TimeSpan {
    let usual: TimeSpan = context.random.chance(1, in: 4) ? .seconds(1) : .milliseconds(20)
    return context.random.span(from: .milliseconds(1), to: stopsSlowly ? .seconds(8) : usual)
  }

  private mutating func spawn(until end: Instant, at now: Instant) {
    lastProcessID += 1
    cgroup = processes(at: now)
    cgroup.append(Process(id: lastProcessID, exitsAt: end))
  }

  private func isAlive(_ id: Int32?, at now: Instant) -> Bool {
    cgroup.contains { $0.id == id && now < $0.end }
  }
}
