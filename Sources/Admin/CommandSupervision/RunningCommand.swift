internal import ChildProcesses
internal import Glibc
internal import NIOPosix

/// A user's command and its descendants. Stops them with a signal, and with SIGKILL after a grace
/// period. Its owner calls `poll` in a loop.
final class RunningCommand {
  let tree: ProcessTree
  /// The state of the process tree as of the last `poll`.
  private(set) var state: ProcessTree.State
  private let gracePeriod: Duration
  private var killTime: ContinuousClock.Instant?
  private var killedAt: ContinuousClock.Instant?
  private var wasTerminated = false

  init(_ tree: ProcessTree, gracePeriod: Duration) {
    self.tree = tree
    self.gracePeriod = gracePeriod
    state = tree.state
  }

  /// Whether the caller can stop polling, because all processes exited, the supervisor process
  /// died, or the wait after SIGKILL timed out. In the last two cases, some processes may still be
  /// running.
  var isFinished: Bool {
    state.isGone || state.isAbandoned || killedAt.map { .now > $0 + Limits.killTimeout } == true
  }

  /// Whether a stop was requested, which starts the grace period before SIGKILL.
  var isStopping: Bool { killTime != nil }

  /// Signals the process tree and starts the grace period before SIGKILL.
  /// - Parameter number: The signal to send, or nil if the terminal has already delivered one.
  func stop(with number: Int32?) {
    if let number { tree.signal(number) }
    wasTerminated = wasTerminated || number == SIGTERM
    killTime = killTime ?? .now + gracePeriod
  }

  /// Sends SIGTERM to the process tree, at most once.
  func terminate() {
    if !wasTerminated { stop(with: SIGTERM) }
  }

  /// Sends SIGKILL if the grace period has ended, then waits briefly for the process state to
  /// change. Waits even if the task is canceled.
  func poll() async {
    if killedAt == nil, let killTime, .now >= killTime {
      tree.signal(SIGKILL)
      killedAt = .now
    }
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
      NIOThreadPool.singleton.submit { [tree] _ in
        tree.waitForChange(timeout: Limits.commandPollInterval)
        continuation.resume()
      }
    }
    state = tree.state
  }
}
