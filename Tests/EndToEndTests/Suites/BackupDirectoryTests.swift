import ClusterHarness
import Glibc
import KeyValueClient
import TestTraits
import Testing

extension EndToEnd {
  @Suite("Backup directories")
  struct BackupDirectoryTests {
    /// Starts node 1 with backups, and waits for the first snapshot.
    private func start(_ cluster: Cluster, command: String? = nil) async throws -> String {
      let (backups, program) = (
        cluster.scratch.path + "/backups", cluster.scratch.path + "/program"
      )
      var flags = ["--backup-to", backups]
      if let command {
        try TestDirectory.write(
          Array("#!/bin/sh\ncd \(cluster.scratch.path)\n\(command)\n".utf8), to: program)
        chmod(program, 0o755)
        flags += ["--backup-command", program]
      }
      try await cluster.create()
      try cluster.start(1, flags)
      try await cluster.waitUntilServing()
      _ = try await eventually("there is a snapshot") {
        Directory.names(in: backups).first { $0.hasSuffix(".snapshot") }
      }
      return backups
    }

    private func wait(untilSecond second: time_t) async throws {
      _ = try await eventually("it is second \(second)") { time(nil) >= second ? true : nil }
    }

    /// Formats a Unix time as an argument for `--at`.
    private func timestamp(_ second: time_t) -> String {
      var (second, date, buffer) = (second, tm(), [CChar](repeating: 0, count: 32))
      gmtime_r(&second, &date)
      let length = strftime(&buffer, buffer.count, "%F %TZ", &date)
      return String(decoding: buffer[..<length].map { UInt8($0) }, as: UTF8.self)
    }

    @Test(
      "a restore probes members that joined after the snapshot or the requested time",
      .withoutSystemd)
    func laterMember() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let (backups, root) = (try await start(cluster), cluster.scratch.path)
        let before = time(nil)
        try await wait(untilSecond: before + 1)
        try await cluster.startEmpty(2)
        try #require(try await cluster.addMember(2, "--learner").code == 0)
        _ = try await eventually("node 2 has joined") {
          try? await cluster.client(at: cluster.endpoint(2)).put("joined", "")
        }
        #expect(try await cluster.stop(1) == .exit(0))
        _ = try await cluster.kvctl(["restore", backups, "--file", root + "/saved"])
        for source in [[backups], [backups, "--at", timestamp(before)], [root + "/saved"]] {
          let run = try await cluster.kvctl(
            [
              "setup", "--plain", "--host", cluster.host, "--networks", "none", "--config",
              root + "/new.yaml", "--data", root + "/new", "--restore",
            ] + source)
          #expect(run.code == 1 && run.errors.contains("node 2 at"), "\(run)")
        }
      }
    }

    @Test(
      "a cluster without keys is not skipped if it has other state",
      arguments: [
        ["address", "add", "192.0.2.50", "--name", "web"], ["role", "add", "reader"],
        ["user", "add", "alice", "--no-password"],
      ])
    func withoutKeys(_ command: [String]) async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = try await start(cluster)
        let added = try await cluster.kvctl(command + cluster.clientFlags)
        #expect(try await cluster.stop(1) == .exit(0))
        Directory.remove(cluster.data)
        _ = try await start(cluster)
        try await cluster.client.put("a", "1")
        #expect(try await cluster.stop(1) == .exit(0))
        let run = try await cluster.kvctl(["restore", backups])
        #expect(run.code == 1 && run.errors.contains("several clusters"), "\(added) \(run)")
      }
    }

    @Test("a clean stop copies the last entries, though the command hangs and then fails once")
    func lastCopy() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await start(
          cluster,
          command: "mkdir hung && exec sleep 60\nmkdir failed && exit 1\ncp -r \"$1\"/. copy")
        _ = try await eventually("the command runs") {
          Directory.names(in: cluster.scratch.path).first { $0 == "hung" }
        }
        try await cluster.client.put("last", "x")
        #expect(try await cluster.stop(1) == .exit(0))
        let restored = try await cluster.kvctl(["restore", cluster.scratch.path + "/copy"])
        #expect(restored.output.hasPrefix("1 key at"), "\(restored.errors)")
      }
    }

    @Test("a directory that was replaced is restorable after a clean stop, into a pipe too")
    func replaced() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = try await start(cluster)
        try await cluster.client.put("a", "1")
        try #require(rename(backups, backups + ".old") == 0 && mkdir(backups, 0o700) == 0)
        try await cluster.client.put("b", "2")
        #expect(try await cluster.stop(1) == .exit(0))
        let kvctl = try ExecutablePaths.find().kvctl
        let script = "\(kvctl) restore backups --file - | cat >got; \(kvctl) snapshot verify got"
        let run = try await cluster.run(
          "/bin/bash", ["-eo", "pipefail", "-c", "cd \(cluster.scratch.path); \(script)"])
        #expect(run.code == 0 && run.output.contains(" 2 keys "), "\(run.errors)")
      }
    }

    @Test("a rollback is reported until the revision is raised, and both histories restore")
    func rollback() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = try await start(cluster)
        func restart(_ script: String) async throws {
          #expect(try await cluster.stop(1) == .exit(0))
          try await cluster.expectScript(script)
          try cluster.start(1, ["--backup-to", backups])
          try await cluster.waitUntilServing()
        }
        let kvctl = "k() { kvctl \"$@\" \(cluster.clientFlags.joined(separator: " ")); }\n"
        let reported = kvctl + "reported() { k status -o json | grep rolled_back; }\n"
        try await restart("cp -a \(cluster.data) image")
        for number in 1...20 { try await cluster.client.put("lost/\(number)", "") }
        try await restart("rm -r \(cluster.data); mv image \(cluster.data)")
        try await cluster.expectScript(reported + "k put new 1; within reported")
        try await restart(
          """
          kvctl restore backups 2>said | grep '^1 key at'
          kvctl restore backups --at "$(cut -d\\' -f2 said)" | grep '^20 keys at'
          """)
        try await cluster.expectScript(
          reported + """
            within reported
            k cluster raise-revision | grep -E 'raised the revision from 2 to [0-9]{16}'
            k status -o json >status; test -z "$(grep rolled_back status)"
            for _ in 1 2 3; do k cluster raise-revision -o json >raised; done
            test $(($(grep -oE '[0-9]+}' raised | tr -d }) / 1000000 - $(date +%s))) -lt 10
            """)
      }
    }

    @Test(
      "backups stop before the data's disk is low, through a bind mount too",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func sharedDisk() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await cluster.expectScript(
          """
          cat >inside <<'END'
          mkdir disk backups; mount -t tmpfs -o size=700m test disk
          mkdir disk/backups; mount --bind disk/backups backups
          kvctl cluster init --data disk/c --nodes 1 --host $host --vip none
          kvnode --config disk/c/n1/node.yaml --backup-to $PWD/backups & trap 'kill $!; wait' EXIT
          k() { kvctl "$@" --endpoints $host:7381; }
          stopped() { k status | grep 'leave room for the data'; }
          within k put a 1; within kvctl restore backups
          fallocate -l $(($(df --output=avail -k disk | tail -1) - 200000))K disk/filler
          within stopped; k put b 2; rm disk/filler
          restores() { kvctl restore backups | grep '^2 keys'; }; within restores
          END
          export host; export -f within; unshare --mount bash -ex inside
          """)
      }
    }

    @Test("a restore waits for a node's first heartbeat, and fails if the last files are lost")
    func lostTail() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = try await start(cluster)
        try await wait(untilSecond: time(nil) + 1)
        try await cluster.client.put("a", "1")
        let second = time(nil)
        try await wait(untilSecond: second + 1)
        let early = try await cluster.kvctl(["restore", backups, "--at", timestamp(second)])
        #expect(early.output.hasPrefix("1 key at"), "\(early.errors)")
        #expect(try await cluster.stop(1) == .exit(0))
        try cluster.start(1)
        try await cluster.waitUntilServing()
        for name in Directory.names(in: backups) where name.hasSuffix(".log") {
          unlink("\(backups)/\(name)")
        }
        let rejected = try await cluster.ctl("restore", backups, "--prefix", "a")
        #expect(rejected.code == 1 && rejected.errors.contains("are missing"))
        #expect(try await cluster.client.get("a") != nil)
        let last = try #require(rejected.errors.split(separator: "'").dropFirst().first)
        #expect(try await cluster.kvctl(["restore", backups, "--at", String(last)]).code == 0)
      }
    }

    @Test("a time after the last write restores if backups ran then, and is refused if not")
    func idle() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = try await start(cluster)
        try await cluster.client.put("a", "old")
        let quiet = time(nil) + 1
        try await wait(untilSecond: quiet + 3)
        #expect(try await cluster.stop(1) == .exit(0))
        try cluster.start(1)
        try await cluster.waitUntilServing()
        try await cluster.client.put("a", "new")
        let done = try await cluster.ctl(
          "restore", backups, "--at", timestamp(quiet), "--prefix", "a")
        #expect(done.code == 0 && done.errors.isEmpty, "\(done.errors)")
        #expect(try await cluster.client.get("a")?.valueText == "old")

        // Simulate a directory from an earlier release, which has no heartbeat files.
        for name in Directory.names(in: backups) where name.hasSuffix(".heartbeat") {
          unlink("\(backups)/\(name)")
        }
        let now = timestamp(time(nil))
        for mode in [[], ["--prefix", "a"] + cluster.clientFlags] {
          let rejected = try await cluster.kvctl(["restore", backups, "--at", now] + mode)
          #expect(rejected.code == 1 && rejected.errors.contains("the backups end at"))
        }
      }
    }
  }
}
