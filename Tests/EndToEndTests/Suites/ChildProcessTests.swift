import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import TestTraits
import Testing

extension EndToEnd {
  @Suite("The programs that kvctl and kvnode run")
  struct ChildProcessTests {
    /// A script with a daemon that ignores every signal but SIGKILL. `$0` is a file for its pid.
    private static let daemon = """
      (setsid sh -c 'trap "" TERM INT HUP QUIT; echo $$ > "$0"; exec sleep 60' "$0" &)
      until [ -s "$0" ]; do sleep 0.01; done
      ulimit -c 0

      """

    private func launch(
      _ cluster: Cluster, _ arguments: [String], then script: String
    ) async throws -> (run: Cluster.RunningCommand, daemon: pid_t) {
      let file = "\(cluster.scratch.path)/pid\(cluster.nextRun())"
      let run = try cluster.launch(
        try ExecutablePaths.find().kvctl,
        arguments + cluster.clientFlags + ["--", "sh", "-c", Self.daemon + script, file])
      return (
        run, try await eventually("the daemon runs") { pid_t(TextFile.read(file).dropLast()) }
      )
    }

    private func isRunning(_ pid: pid_t) -> Bool {
      let stat = TextFile.read("/proc/\(pid)/stat")
      return !stat.isEmpty && !stat.contains(") Z ")
    }

    @Test("the whole tree ends before the next holder gets the lock, however kvctl is stopped")
    func beforeTheNextHolder() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await withThrowingTaskGroup { group in
          // Signal 0 stands for a command that exits by itself.
          for number in [0, SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGKILL, SIGSTOP] {
            group.addTask {
              let name = "lock\(number)"
              let (run, daemon) = try await launch(
                cluster,
                [number == SIGINT ? "elect" : "lock", name]
                  + (number == SIGINT ? ["me"] : []) + ["--ttl", "3s", "--kill-after", "4s"],
                then: number == 0 ? "exit 7" : "exec sleep 60")
              run.process.signal(number)
              _ = try await cluster.client.lock(name, LockRequest(wait: .seconds(30)))
              #expect(!isRunning(daemon), "after signal \(number)")
              guard number != SIGKILL else { return }
              run.process.signal(SIGCONT)
              let expected = number == 0 ? 7 : number == SIGSTOP ? 3 : 128 + number
              #expect(try await run.process.waitForExit() == .exit(expected))
            }
          }
          try await group.waitForAll()
        }
      }
    }

    @Test("a command's leftover processes may finish, and terminating them is reported")
    func leftoverProcesses() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let lock = ["lock", "l"] + cluster.clientFlags
        let finished = try await cluster.kvctl(lock + ["--", "sh", "-c", "(sleep 1; echo all) &"])
        #expect(finished.code == 0 && finished.output == "all\n" && finished.errors.isEmpty)
        let ended = try await cluster.kvctl(
          lock + ["--kill-after", "100ms", "--", "sh", "-c", "sleep 60 &"])
        #expect(ended.errors.contains("terminating the processes that it left running"))
      }
    }

    @Test("SIGHUP goes to the command alone, which may reload and go on")
    func reload() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let script = """
          trap 'echo reloaded' HUP; (sleep 1; echo worker) & kill -HUP $PPID; wait; wait; echo done
          """
        let run = try await cluster.kvctl(
          ["elect", "e", "me", "--kill-after", "100ms"] + cluster.clientFlags
            + ["--", "sh", "-c", script])
        #expect(run.code == 0 && run.output == "reloaded\nworker\ndone\n", "\(run.errors)")
      }
    }

    @Test("a lock that was lost since the last renewal gives exit status 3")
    func lostUnnoticed() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let run = try await cluster.kvctl(
          ["lock", "l", "--ttl", "1m"] + cluster.clientFlags
            + ["--", try ExecutablePaths.find().kvctl, "del", "--prefix", "l/"]
            + cluster.clientFlags)
        #expect(run.code == 3 && run.errors.contains("the lock was lost"), "\(run.errors)")
        #expect(try await cluster.ctl("lock", "").code == 2)
      }
    }

    @Test("a watch's command can name any key to kvctl")
    func escapedKey() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put(Array(#"a\tb"#.utf8)[...] + [0xff, 0], [0x76])
        let kvctl = try ExecutablePaths.find().kvctl
        let get = ([kvctl, "get", #""$QUOIN_KEY_ESCAPED""#] + cluster.clientFlags)
        let run = try cluster.launch(
          kvctl,
          ["watch", "a", "--prefix", "--from", "1"] + cluster.clientFlags
            + ["--", "sh", "-c", get.joined(separator: " ") + "; echo .; kill $PPID"])
        _ = try await run.process.waitForExit()
        #expect(TextFile.read(run.outputPrefix + ".out").hasPrefix("v"))
      }
    }

    @Test("without renewals, SIGTERM and then SIGKILL come before the lease can expire")
    func unrenewed() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let markerFile = cluster.scratch.path + "/terminated"
        let (run, daemon) = try await launch(
          cluster, ["lock", "l", "--ttl", "6s", "--timeout", "2s", "--kill-after", "50s"],
          then: "trap 'echo yes > \(markerFile)' TERM; sleep 60 & wait; sleep 60")
        try cluster.kill(1)
        // This bound is mutual exclusion, not speed: afterwards another client may hold the lock.
        try await Task.sleep(for: .seconds(6))
        #expect(!isRunning(daemon))
        #expect(TextFile.read(markerFile) == "yes\n")
        #expect(try await run.finish().code == 3)
      }
    }

    @Test("a watch that is stopped ends what its commands have left running")
    func watch() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("k", "v")
        // Repeat the test, because the exit path depends on which thread handles the signal.
        for _ in 1...TestLength.choose(5, long: 15) {
          let (run, daemon) = try await launch(
            cluster, ["watch", "k", "--from", "1", "--kill-after", "100ms"], then: "true")
          run.process.signal(SIGTERM)
          let exitStatus = try await run.process.waitForExit()
          #expect(exitStatus == .signal(SIGTERM))
          #expect(!isRunning(daemon))
        }
      }
    }

    @Test("an interactive command reads the terminal, handles Ctrl-C, and is suspended by Ctrl-Z")
    func terminal() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        var (master, slave): (Int32, Int32) = (0, 0)
        try #require(openpty(&master, &slave, nil, nil, nil) == 0)
        defer { for end in [master, slave] { close(end) } }
        for end in [master, slave] { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let tty = String(cString: try #require(ttyname(slave)))
        let (job, log) = (cluster.scratch.path + "/job", cluster.scratch.path + "/log")
        let script = """
          trap 'echo interrupted >> \(log)' INT
          echo $$ > \(log).pid
          until [ "$line" = end ]; do read line && echo "$line" >> \(log); done
          """
        try TestDirectory.write(Array(script.utf8), to: job)
        let shell = try cluster.launch(
          "/usr/bin/setsid",
          ["sh", "-c", "HISTFILE= exec bash --norc --noediting -i <>\(tty) >&0 2>&0"])
        defer { shell.process.killAndWait() }
        func type(_ keys: String, until done: () -> Bool) async throws {
          #expect(write(master, keys, keys.utf8.count) == keys.utf8.count)
          _ = try await eventually("\(keys.debugDescription) has effect") { done() ? true : nil }
        }
        func isStopped() -> Bool {
          TextFile.read("/proc/\(TextFile.read(log + ".pid").dropLast())/stat").contains(
            ") T ")
        }
        let lock = [try ExecutablePaths.find().kvctl, "lock", "l"] + cluster.clientFlags
        try await type(lock.joined(separator: " ") + " -- sh \(job)\n") {
          !TextFile.read(log + ".pid").isEmpty
        }
        try await type("one\n") { TextFile.read(log) == "one\n" }
        try await type("\u{3}") { TextFile.read(log) == "one\ninterrupted\n" }
        try await type("\u{1a}", until: isStopped)
        try await type("fg; echo status $? >> \(log)\n") { !isStopped() }
        try await type("end\n") { TextFile.read(log) == "one\ninterrupted\nend\nstatus 0\n" }
      }
    }

    @Test("backup.command inherits none of the node's sockets")
    func sockets() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let path = cluster.scratch.path
        let script = "#!/bin/sh\nls -l /proc/self/fd > \(path)/new; mv \(path)/new \(path)/seen\n"
        try TestDirectory.write(Array(script.utf8), to: path + "/copy")
        chmod(path + "/copy", 0o755)
        try await cluster.create()
        try cluster.start(1, ["--backup-to", path + "/b", "--backup-command", path + "/copy"])
        try await cluster.waitUntilServing()
        try await cluster.client.put("k", "v")
        _ = try await eventually("the program has run") { TextFile.read(path + "/seen").first }
        #expect(!TextFile.read(path + "/seen").contains("socket:"))
      }
    }
  }
}
