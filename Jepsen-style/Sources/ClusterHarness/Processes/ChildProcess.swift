package import Glibc
internal import Synchronization

/// A process that the harness has started. Unless it is a daemon, it is killed when this object is
/// deallocated.
package final class ChildProcess: Sendable {
  package enum ExitStatus: Equatable, Sendable {
    case exit(Int32)
    case signal(Int32)
    /// The status of a daemon, which only its parent can learn.
    case unknown
  }

  package let pid: pid_t
  private let isDaemon: Bool
  private let reapedStatus = Mutex<ExitStatus?>(nil)

  /// Spawns the program `arguments[0]`, which is looked up in PATH, in the calling thread's network
  /// namespace, and appends its output to `log`.
  ///
  /// - Parameters:
  ///   - errors: A separate file for standard error.
  ///   - group: The process group to join, 0 for a new one, or nil for that of this process.
  ///   - variables: Additional environment variables. The child also inherits this process's
  ///     environment, except for `QUOIN_*` variables other than `QUOIN_IO_THREADS`.
  package init(
    _ arguments: [String], log: String, errors: String? = nil, input: String = "/dev/null",
    group: pid_t? = nil, variables: [String] = []
  ) throws(HarnessError) {
    var actions = posix_spawn_file_actions_t()
    var attributes = posix_spawnattr_t()
    posix_spawn_file_actions_init(&actions)
    posix_spawnattr_init(&attributes)
    defer {
      posix_spawn_file_actions_destroy(&actions)
      posix_spawnattr_destroy(&attributes)
    }
    let append = O_WRONLY | O_CREAT | O_APPEND
    posix_spawn_file_actions_addopen(&actions, 0, input, O_RDONLY, 0)
    posix_spawn_file_actions_addopen(&actions, 1, log, append, 0o644)
    posix_spawn_file_actions_addopen(&actions, 2, errors ?? log, append, 0o644)
    // The threads of Swift's executor block most signals, and a child would inherit that mask. It
    // would also inherit ignored signals, such as SIGHUP under nohup.
    var (none, all) = (sigset_t(), sigset_t())
    sigfillset(&all)
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setsigdefault(&attributes, &all)
    posix_spawnattr_setpgroup(&attributes, group ?? 0)
    let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF
    posix_spawnattr_setflags(&attributes, Int16(flags | (group == nil ? 0 : POSIX_SPAWN_SETPGROUP)))
    let argv = arguments.map { strdup($0) } + [nil]
    let envp = (Self.environment + variables).map { strdup($0) } + [nil]
    defer { for argument in argv + envp { free(argument) } }
    var pid: pid_t = 0
    let code = ProcessSpawnLock.withLock {
      posix_spawnp(&pid, arguments[0], &actions, &attributes, argv, envp)
    }
    guard code == 0 else {
      throw HarnessError("cannot run \(arguments[0]): \(String(cString: strerror(code)))")
    }
    (self.pid, isDaemon) = (pid, false)
  }

  init(daemon pid: pid_t) { (self.pid, isDaemon) = (pid, true) }

  deinit { if !isDaemon { killAndWait() } }

  /// Sends a signal, unless the process has exited. If the process runs a container, the signal
  /// goes to the container's init process instead.
  package func signal(_ number: Int32) {
    reapedStatus.withLock { status in
      guard status == nil else { return }
      let target = containerInitPID ?? pid
      guard kill(target, number) == 0, number == SIGSTOP, target == pid, !isDaemon else { return }
      // The other threads keep running until the one that receives the signal is scheduled.
      var info = siginfo_t()
      while waitid(P_PID, id_t(pid), &info, WSTOPPED | WEXITED | WNOWAIT) < 0, errno == EINTR {}
    }
  }

  /// Returns the exit status without blocking, or nil while the process is running.
  package func exitStatus() -> ExitStatus? {
    reapedStatus.withLock { status in
      if status == nil { status = reap(WNOHANG) }
      return status
    }
  }

  /// Waits for the process to exit. Returns nil on timeout.
  package func exitStatus(within timeout: Duration) async -> ExitStatus? {
    (try? await waitForExit(within: timeout)) ?? exitStatus()
  }

  package func waitForExit(within timeout: Duration = .seconds(30)) async throws -> ExitStatus {
    try await eventually("process \(pid) ends", within: timeout) { exitStatus() }
  }

  /// Kills the process if it is still running, and reaps it.
  package func killAndWait() {
    reapedStatus.withLock { status in
      guard status == nil else { return }
      // In a container, kill the init process. Its parent, unshare(1), then exits with the same
      // status.
      kill(containerInitPID ?? pid, SIGKILL)
      status = reap(0)
    }
  }

  /// The process state from proc(5), such as `T` for stopped.
  package var kernelState: Character? {
    // The command name may contain any character, so look for the state after the last parenthesis.
    let text = TextFile.read("/proc/\(pid)/stat")
    guard let close = text.lastIndex(of: ")") else { return nil }
    return text[text.index(after: close)...].first { $0 != " " }
  }

  /// The user and system time of all threads, or nil if the process has exited.
  package var processorTime: Duration? {
    var (clock, time) = (clockid_t(), timespec())
    guard clock_getcpuclockid(pid, &clock) == 0, clock_gettime(clock, &time) == 0 else {
      return nil
    }
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
  }

  private func reap(_ options: Int32) -> ExitStatus? {
    if isDaemon {
      let hasExited = ConditionPoller.wait(options == WNOHANG ? 0 : 5000) {
        kernelState ?? "Z" == "Z"
      }
      return hasExited ? .unknown : nil
    }
    var status: Int32 = 0
    var result = waitpid(pid, &status, options)
    while result < 0, errno == EINTR { result = waitpid(pid, &status, options) }
    guard result == pid else { return nil }
    let signal = status & 0x7f
    return signal == 0 ? .exit(status >> 8 & 0xff) : .signal(signal)
  }

  private static var environment: [String] {
    var variables: [String] = []
    var next = environ
    while let variable = next.pointee {
      let text = String(cString: variable)
      if !text.hasPrefix("QUOIN_") || text.hasPrefix("QUOIN_IO_THREADS=") { variables.append(text) }
      next += 1
    }
    return variables
  }
}
