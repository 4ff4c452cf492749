package import Glibc

/// Kills all processes of a test run when the harness exits, even if the harness is killed with
/// SIGKILL.
///
/// A helper shell waits on a pipe whose write end the harness holds. When the pipe closes, the
/// shell kills its own process group, which contains all nodes.
package final class ProcessGroupReaper: Sendable {
  private let shell: ChildProcess
  private let pipeEnd: Int32

  /// - Parameter cleanup: A shell command that removes what is outside the group.
  package init(cleanup: String = ":", variables: [String] = []) throws(HarnessError) {
    var ends: [Int32] = [0, 0]
    // Mark the pipe close-on-exec. If a child inherited the write end, the cleanup shell would not
    // see EOF when the harness exits.
    let didCreate = ProcessSpawnLock.withLock {
      guard pipe(&ends) == 0 else { return false }
      for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
      return true
    }
    guard didCreate else { throw TextFile.failure("pipe", "for the reaper") }
    defer { close(ends[0]) }
    shell = try ChildProcess(
      ["/bin/sh", "-c", "read line; \(cleanup); kill -9 0"], log: "/dev/null",
      input: "/proc/self/fd/\(ends[0])", group: 0, variables: variables)
    pipeEnd = ends[1]
  }

  deinit {
    close(pipeEnd)
    // Releasing the shell kills it, so let it finish first.
    ConditionPoller.wait(5000) { shell.exitStatus() != nil }
  }

  /// Prevents the cleanup.
  func cancel() { shell.killAndWait() }

  /// Starts two busy loops for each processor, which run until the result is released.
  package func loadProcessors() throws -> [ChildProcess] {
    try (0..<2 * sysconf(Int32(_SC_NPROCESSORS_ONLN))).map { _ in
      try ChildProcess(["sh", "-c", "while :; do :; done"], log: "/dev/null", group: group)
    }
  }

  /// The process group that nodes join.
  package var group: pid_t { shell.pid }
}
