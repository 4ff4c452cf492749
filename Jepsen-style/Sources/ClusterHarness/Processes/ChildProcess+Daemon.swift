internal import Glibc

// A daemon outlives the command that started it. It is identified by a path `DIRECTORY/NAME`, where
// NAME is that of its executable, and has the files `NAME.pid` and `NAME.log` there.
extension ChildProcess {
  /// Returns nil if the daemon has exited, or if another program has reused its PID.
  package static func daemon(at path: String) -> ChildProcess? {
    guard let pid = pid_t(TextFile.read(path + ".pid").prefix { $0.isNumber }), pid > 0,
      let name = path.split(separator: "/").last,
      let program = TextFile.read("/proc/\(pid)/cmdline").split(separator: "\0").first
    else { return nil }
    return program.hasSuffix("/\(name)") ? ChildProcess(daemon: pid) : nil
  }

  /// Runs `arguments` in a new session, unless the daemon is already running. The command must exec
  /// the daemon, so that the recorded PID stays valid.
  package static func startDaemon(_ arguments: [String], at path: String) throws(HarnessError) {
    guard daemon(at: path) == nil else { return }
    unlink(path + ".pid")
    let script = #"echo $$ >"$0.pid"; exec "$@" </dev/null >>"$0.log" 2>&1"#
    try ExternalCommand.run(["setsid", "--fork", "sh", "-c", script, path] + arguments)
    guard ConditionPoller.wait(2000, until: { daemon(at: path) != nil }) else {
      throw HarnessError("\(path) did not start: \(TextFile.read(path + ".log").suffix(500))")
    }
  }

  /// Sends SIGTERM, then SIGKILL if the process is still running after 5 s.
  package func stop() {
    signal(SIGCONT)
    signal(SIGTERM)
    ConditionPoller.wait(5000) { exitStatus() != nil }
    killAndWait()
  }
}
