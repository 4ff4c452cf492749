internal import CProcess
internal import Glibc
internal import Synchronization

/// A foreground command and all its descendants, including those that call setsid(2) or are
/// orphaned. The command shares this process's terminal and process group.
///
/// The command runs under a supervisor process, which kills the tree when the deadline passes, when
/// this process dies, or when this object is deallocated. The deadline is enforced even if this
/// process is suspended. The supervisor is forked without exec, which suits kvctl but not a process
/// with a large heap.
package final class ProcessTree: Sendable {
  /// The state last reported by the supervisor.
  package struct State: Sendable {
    /// The exit status of the command itself, or nil while it runs.
    package var exitStatus: ExitStatus?
    /// The deadline passed while the command was running.
    package var hasExpired = false
    /// Whether the command and all its descendants have exited.
    package var isGone = false
    /// Whether the supervisor process was killed. The command dies with it, but its descendants may
    /// survive and can no longer be signaled.
    package var isAbandoned = false

    /// While true, the supervisor has not been reaped, so its pid is still valid.
    fileprivate var isSupervised: Bool { !isGone && !isAbandoned }
  }

  private let supervisor: Int32
  private let control: Int32
  private let cachedState = Mutex(State())

  /// Starts the command under a supervisor process, and returns once the command is running.
  package init(
    _ invocation: ProcessInvocation, deadline: ContinuousClock.Instant? = nil
  ) throws(SpawnError) {
    var (supervisor, control): (Int32, Int32) = (0, -1)
    try invocation.withPlan { plan in
      let code = child_supervise(plan, deadline.map(Self.bootTime) ?? 0, &supervisor, &control)
      guard code == 0 else { return code }
      let error = Self.receive(from: control)?.error ?? ECHILD
      if error != 0 {
        close(control)
        child_reap(supervisor)
      }
      return error
    }
    self.supervisor = supervisor
    self.control = control
  }

  deinit {
    close(control)
    if cachedState.withLock(\.isSupervised) { child_reap(supervisor) }
  }

  /// Signals every process of the tree. SIGKILL is repeated until none is left.
  package func signal(_ number: Int32) {
    request(child_request(signal: number, command_signal: 0, deadline: 0))
  }

  /// Signals the command, but not its descendants.
  package func signalCommand(_ number: Int32) {
    request(child_request(signal: 0, command_signal: number, deadline: 0))
  }

  /// Sets the time at which the supervisor kills the process tree.
  package func setDeadline(_ deadline: ContinuousClock.Instant) {
    request(child_request(signal: 0, command_signal: 0, deadline: Self.bootTime(deadline)))
  }

  package var state: State {
    cachedState.withLock { state in
      while state.isSupervised, isReadable(within: .zero) {
        if let report = Self.receive(from: control) {
          if report.has_exited { state.exitStatus = ExitStatus(waitStatus: report.status) }
          state.hasExpired = report.has_expired
          state.isGone = report.is_gone
        } else {
          state.isAbandoned = true
          state.exitStatus = state.exitStatus ?? .signalled(SIGKILL)
        }
        if !state.isSupervised { child_reap(supervisor) }
      }
      return state
    }
  }

  /// Blocks until `state` differs from its last read value or `timeout` elapses.
  package func waitForChange(timeout: Duration) { _ = isReadable(within: timeout) }

  private func isReadable(within timeout: Duration) -> Bool {
    var source = pollfd(fd: control, events: Int16(POLLIN), revents: 0)
    return poll(&source, 1, Int32(timeout / .milliseconds(1))) > 0
  }

  private func request(_ request: child_request) {
    // Send SIGCONT first, because a suspended supervisor process could not handle the request.
    cachedState.withLock { if $0.isSupervised { kill(supervisor, SIGCONT) } }
    _ = withUnsafeBytes(of: request) {
      send(control, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
    }
  }

  /// Reads the next status report from the supervisor process. Returns nil once the supervisor has
  /// exited.
  private static func receive(from control: Int32) -> child_report? {
    var report = child_report()
    let size = MemoryLayout<child_report>.size
    while true {
      let count = read(control, &report, size)
      // Retry on ECONNRESET too: if the supervisor exits with unread requests, read(2) fails once
      // with that error before returning the remaining reports.
      if count < 0, errno == EINTR || errno == ECONNRESET { continue }
      return count == size ? report : nil
    }
  }

  private static func bootTime(_ instant: ContinuousClock.Instant) -> Int64 {
    // Read CLOCK_BOOTTIME before `ContinuousClock`, so that a delay between the two readings makes
    // the deadline earlier, never later.
    var now = timespec()
    clock_gettime(CLOCK_BOOTTIME, &now)
    let left = (instant - .now).components
    let seconds = Int64(now.tv_sec) + left.seconds
    return max(1, seconds * 1_000_000_000 + Int64(now.tv_nsec) + left.attoseconds / 1_000_000_000)
  }
}
