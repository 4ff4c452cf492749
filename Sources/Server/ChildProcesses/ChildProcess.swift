internal import CProcess
internal import Glibc
internal import Synchronization

/// A background process, which has no use of the terminal and reads from `/dev/null`. No method
/// waits for it, so an event loop may call them.
package final class ChildProcess: Sendable {
  /// How the process relates to this one.
  package enum Role: Sendable {
    /// Runs in a session of its own, and outlives this process.
    case daemon
    /// Adopts its own orphans for as long as it runs, so that `kill` finds all its descendants.
    case task
  }

  package let pid: Int32
  /// Set once the process is reaped, after which its pid may be reused.
  private let status = Mutex<ExitStatus?>(nil)

  /// - Parameter log: the file to which stdout and stderr are appended. If nil, they are inherited.
  package init(_ invocation: ProcessInvocation, as role: Role, log: String? = nil)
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
    self.pid = pid
  }

  /// Nil while it runs.
  package func exitStatus() -> ExitStatus? {
    status.withLock { status in
      guard status == nil else { return status }
      var raw: Int32 = 0
      let found = waitpid(pid, &raw, WNOHANG)
      // If this process inherited an ignored SIGCHLD, the kernel has discarded the status.
      if found != 0 { status = found == pid ? ExitStatus(waitStatus: raw) : .exited(255) }
      return status
    }
  }

  /// Signals the process alone, unless it has been reaped.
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
