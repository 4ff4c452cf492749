import Glibc
import KeyValueClient
import Synchronization

/// A process started by a test. It is killed on deinitialization if it is still running.
final class ChildProcess: Sendable {
  enum Termination: Equatable, Sendable {
    case exit(Int32)
    case signal(Int32)
  }

  struct SpawnError: Error {
    let program: String
    let code: Int32
  }

  let pid: pid_t
  private let termination = Mutex<Termination?>(nil)

  /// Starts `program` with its standard streams redirected to files. It inherits the environment,
  /// except for `QUOIN_` variables other than `QUOIN_IO_THREADS`.
  init(
    _ program: String, _ arguments: [String], input: String = "/dev/null", output: String,
    errors: String
  ) throws {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    posix_spawn_file_actions_addopen(&actions, 0, input, O_RDONLY, 0)
    let flags = O_WRONLY | O_CREAT | O_APPEND
    posix_spawn_file_actions_addopen(&actions, 1, output, flags, 0o644)
    posix_spawn_file_actions_addopen(&actions, 2, errors, flags, 0o644)
    var argv: [UnsafeMutablePointer<CChar>?] = ([program] + arguments).map { strdup($0) }
    var variables: [UnsafeMutablePointer<CChar>?] = Self.environment.map { strdup($0) }
    argv.append(nil)
    variables.append(nil)
    defer { for pointer in argv + variables { free(pointer) } }
    // The threads that run tests block all signals, and a child would inherit that.
    var (attributes, none) = (posix_spawnattr_t(), sigset_t())
    posix_spawnattr_init(&attributes)
    defer { posix_spawnattr_destroy(&attributes) }
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    // It would also inherit ignored signals, such as SIGHUP under nohup.
    var all = sigset_t()
    sigfillset(&all)
    posix_spawnattr_setsigdefault(&attributes, &all)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
    var pid: pid_t = 0
    let code = posix_spawn(&pid, program, &actions, &attributes, argv, variables)
    guard code == 0 else { throw SpawnError(program: program, code: code) }
    self.pid = pid
  }

  deinit { killAndWait() }

  /// Sends a signal. For SIGSTOP, also waits until the process has stopped, because its other
  /// threads keep running until the one that receives the signal is scheduled.
  func signal(_ number: Int32) {
    termination.withLock { termination in
      guard termination == nil, kill(pid, number) == 0, number == SIGSTOP else { return }
      var info = siginfo_t()
      while waitid(P_PID, id_t(pid), &info, WSTOPPED | WEXITED | WNOWAIT) < 0, errno == EINTR {}
    }
  }

  /// Returns how the process terminated, or nil if it is still running.
  func poll() -> Termination? {
    termination.withLock { termination in
      if termination == nil { termination = reap(WNOHANG) }
      return termination
    }
  }

  /// Kills the process if it is still running, and reaps it.
  func killAndWait() {
    termination.withLock { termination in
      guard termination == nil else { return }
      kill(pid, SIGKILL)
      termination = reap(0)
    }
  }

  func waitForExit(within timeout: Duration = .seconds(30)) async throws -> Termination {
    try await eventually("process \(pid) ends", within: timeout) { poll() }
  }

  private func reap(_ options: Int32) -> Termination? {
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

/// An awaited condition was not met in time.
struct WaitTimeoutError: Error, CustomStringConvertible {
  let description: String
}

/// Polls `probe` until it returns a value. Throws `WaitTimeoutError` after `timeout`.
func eventually<Value>(
  _ condition: String, within timeout: Duration = .seconds(40),
  _ probe: () async throws -> Value?
) async throws -> Value {
  let deadline = ContinuousClock.now + timeout
  while true {
    if let value = try await probe() { return value }
    guard ContinuousClock.now < deadline else {
      throw WaitTimeoutError(description: "waited \(timeout) in vain until \(condition)")
    }
    try await Task.sleep(for: .milliseconds(20))
  }
}
