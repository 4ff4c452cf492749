internal import CProcess
internal import Glibc
package import Synchronization

/// A background child process that does not use the terminal and reads from `/dev/null` by default.
/// No method waits for the process to exit. An event loop must use `init(launching:)`.
package final class ChildProcess: Sendable {
  /// Whether the child runs as an independent daemon or as a task of this process.
  package enum LaunchMode: Sendable {
    /// The child runs in its own session (setsid(2)) and outlives this process.
    case daemon
    /// The child is a subreaper that adopts its orphaned descendants, so that `kill` can find them
    /// all.
    case task
  }

  /// Whether this process's standard error blocks. Launched tasks then get /dev/null instead,
  /// because they could neither write to it nor exit.
  package static let isOutputBlocked = Mutex<@Sendable () -> Bool>({ false })

  package let pid: Int32
  /// Set once the process is reaped, after which its pid may be reused.
  private let status = Mutex<ExitStatus?>(nil)

  private let launch: ProgramLaunch?

  /// Starts a task without waiting for exec(2), which hangs with the program's file system. If that
  /// fails or takes too long, the process exits, and `launchError` says why.
  /// - Parameter output: receives stdout and stderr. If nil, they are inherited.
  package init(launching invocation: ProcessInvocation, output: OutputTail? = nil)
    throws(SpawnError)
  {
    let launch = ProgramLaunch(invocation, output: output?.descriptor)
    pid = try launch.start()
    self.launch = launch
  }

  package var launchError: SpawnError? { launch?.error }

  /// - Parameter log: the file to which stdout and stderr are appended. If nil, they are inherited.
  package init(_ invocation: ProcessInvocation, as role: LaunchMode, log: String? = nil)
    throws(SpawnError)
  {
    func opened(_ path: String, _ flags: Int32) throws(SpawnError) -> Int32 {
      let descriptor = open(path, flags | O_CLOEXEC, 0o644)
      guard descriptor >= 0 else { throw SpawnError(invocation, errno, opening: path) }
      return descriptor
    }
    let null = try opened("/dev/null", O_RDONLY)
    defer { close(null) }
    var output: Int32?
    if let log { output = try opened(log, O_WRONLY | O_CREAT | O_APPEND) }
    defer { if let output { close(output) } }
    var redirected = invocation
    redirected.input = invocation.input ?? null
    var pid: Int32 = 0
    try redirected.withPlan(output: output) { child_start($0, role == .daemon, &pid) }
    (self.pid, launch) = (pid, nil)
  }

  /// Returns the exit status without blocking, or nil while the process is running.
  package func exitStatus() -> ExitStatus? {
    if launch?.timeOutIfDue() == true { kill() }
    return status.withLock { status in
      guard status == nil, launch?.isPending != true else { return status }
      var raw: Int32 = 0
      let found = waitpid(pid, &raw, WNOHANG)
      // If SIGCHLD is ignored, the kernel discards the exit status and waitpid fails. Report status
      // 255 in that case.
      if found != 0 { status = found == pid ? ExitStatus(waitStatus: raw) : .exited(255) }
      return status
    }
  }

  /// Sends a signal to the process but not its descendants. Does nothing once the process has been
  /// reaped.
  package func signal(_ number: Int32) {
    status.withLock { if $0 == nil { Glibc.kill(pid, number) } }
  }

  /// Kills the process and its descendants, unless it has been reaped.
  package func kill() {
    status.withLock { status in
      guard status == nil else { return }
      child_kill_tree(pid)
      status = .signalled(SIGKILL)
    }
  }
}
