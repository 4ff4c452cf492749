package import Glibc

/// A background process of the test cluster. It outlives the command that started it, so it is
/// tracked by a PID file.
package struct DaemonProcess: Sendable {
  /// The executable's name, such as `kvnode` or `vipguard`.
  package let name: String
  private let directory: String

  package init(_ name: String, in directory: String) {
    self.name = name
    self.directory = directory
  }

  var pidFile: String { "\(directory)/\(name).pid" }
  package var log: String { "\(directory)/\(name).log" }

  /// The PID from the PID file, or nil if the process has exited or the PID was reused by another
  /// program.
  package var pid: pid_t? {
    guard let pid = pid_t(TextFile.read(pidFile).prefix { $0.isNumber }), pid > 0 else {
      return nil
    }
    let arguments = TextFile.read("/proc/\(pid)/cmdline").split(separator: "\0")
    return arguments.first?.hasSuffix("/\(name)") == true ? pid : nil
  }

  /// The process state from proc(5), such as `T` for stopped, or nil if the process has exited.
  package var kernelState: Character? {
    guard let pid else { return nil }
    let text = TextFile.read("/proc/\(pid)/stat")
    guard let close = text.lastIndex(of: ")") else { return nil }
    let state = text[text.index(after: close)...].first { $0 != " " }
    return state == "Z" ? nil : state
  }

  /// The user and system time of all threads, or nil if the process has exited.
  var processorTime: Duration? {
    var (clock, time) = (clockid_t(), timespec())
    guard let pid, clock_getcpuclockid(pid, &clock) == 0, clock_gettime(clock, &time) == 0 else {
      return nil
    }
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
  }

  package var isRunning: Bool { kernelState != nil }

  /// Runs `arguments` in a new session and waits until the daemon is running. The command must exec
  /// the daemon, so that the recorded PID stays valid.
  func start(_ arguments: [String]) throws(HarnessError) {
    guard !isRunning else { return }
    unlink(pidFile)
    // The shell records its own PID and then execs the program.
    let script = #"echo $$ >"$0.pid"; exec "$@" </dev/null >>"$0.log" 2>&1"#
    _ = try ExternalCommand.run(
      ["setsid", "--fork", "sh", "-c", script, "\(directory)/\(name)"] + arguments)
    guard ConditionPoller.wait(2000, until: { isRunning }) else {
      throw HarnessError("\(name) did not start: \(TextFile.read(log).suffix(500))")
    }
  }

  package func signal(_ number: Int32) { if let pid { Glibc.kill(pid, number) } }

  /// Sends SIGTERM, then SIGKILL if the process is still running after 5 s.
  package func stop() {
    signal(SIGCONT)
    signal(SIGTERM)
    guard !ConditionPoller.wait(5000, until: { !isRunning }) else { return }
    kill()
  }

  /// Sends SIGKILL and waits for the process to exit.
  package func kill() {
    signal(SIGKILL)
    ConditionPoller.wait(5000) { !isRunning }
  }
}
