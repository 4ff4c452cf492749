package import Glibc
internal import Synchronization

/// A process that the harness has spawned. It is killed when this object is deallocated.
package final class ChildProcess: Sendable {
  package enum ExitStatus: Equatable, Sendable {
    case exit(Int32)
    case signal(Int32)
  }

  package let pid: pid_t
  private let reapedStatus = Mutex<ExitStatus?>(nil)

  /// Spawns the program `arguments[0]`, which is looked up in PATH, and appends its stdout and
  /// stderr to `log`.
  ///
  /// - Parameters:
  ///   - group: The process group to join, or 0 for a new one.
  ///   - variables: Additional environment variables. The child also inherits this process's
  ///     environment, except for `QUOIN_*` variables other than `QUOIN_IO_THREADS`.
  package init(
    _ arguments: [String], log: String, input: Int32? = nil, group: pid_t = 0,
    variables: [String] = []
  ) throws(HarnessError) {
    var actions = posix_spawn_file_actions_t()
    var attributes = posix_spawnattr_t()
    posix_spawn_file_actions_init(&actions)
    posix_spawnattr_init(&attributes)
    defer {
      posix_spawn_file_actions_destroy(&actions)
      posix_spawnattr_destroy(&attributes)
    }
    if let input {
      posix_spawn_file_actions_adddup2(&actions, input, 0)
    } else {
      posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
    }
    posix_spawn_file_actions_addopen(&actions, 1, log, O_WRONLY | O_CREAT | O_APPEND, 0o644)
    posix_spawn_file_actions_adddup2(&actions, 1, 2)
    posix_spawnattr_setpgroup(&attributes, group)
    // The threads of Swift's executor block most signals, and a child would inherit that mask.
    var unblocked = sigset_t()
    sigemptyset(&unblocked)
    posix_spawnattr_setsigmask(&attributes, &unblocked)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK))
    var argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) }
    var envp: [UnsafeMutablePointer<CChar>?] = (Self.environment + variables).map { strdup($0) }
    argv.append(nil)
    envp.append(nil)
    defer { for argument in argv + envp { free(argument) } }
    var pid: pid_t = 0
    let code = ProcessSpawnLock.withLock {
      posix_spawnp(&pid, arguments[0], &actions, &attributes, argv, envp)
    }
    guard code == 0 else {
      throw HarnessError("cannot run \(arguments[0]): \(String(cString: strerror(code)))")
    }
    self.pid = pid
  }

  deinit { terminate() }

  /// Sends a signal to the process, unless it has exited. If the process runs a container, the
  /// signal goes to the container's init process instead.
  package func signal(_ number: Int32) {
    reapedStatus.withLock { if $0 == nil { kill(containerInitPID ?? pid, number) } }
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
    let deadline = ContinuousClock.now + timeout
    while exitStatus() == nil, ContinuousClock.now < deadline {
      try? await Task.sleep(for: .milliseconds(10))
    }
    return exitStatus()
  }

  /// Kills the process if it is still running, and reaps it.
  package func terminate() {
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

  private func reap(_ options: Int32) -> ExitStatus? {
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
