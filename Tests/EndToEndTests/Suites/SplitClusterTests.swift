import ClusterHarness
import Glibc
import KeyValueClient
import TestTraits
import Testing

extension EndToEnd {
  @Suite("Disaster recovery beside a cluster that still exists")
  struct SplitClusterTests {
    private func setup(_ cluster: Cluster, _ extraArguments: String...) async throws
      -> Cluster.CommandResult
    {
      try await cluster.kvctl(
        [
          "setup", "--plain", "--host", cluster.host, "--networks", "none", "--config",
          cluster.scratch.path + "/new.yaml", "--data", cluster.scratch.path + "/new",
        ] + extraArguments)
    }

    @Test("a member that demands a login is running; absent members are named")
    func login() async throws {
      try await Cluster.use { cluster in
        let enabling = try RawConnection(cluster.endpoint(1))
        let body = #"{"password":"secret"}"#
        try enabling.send(
          "POST /v1/auth/enable HTTP/1.1\r\nHost: localhost\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
        try #require(try enabling.reply()?.status == 200)
        cluster.logIn(Cluster.Credentials(user: "root", password: "secret"))
        try await cluster.client.put("a", "1")
        try await cluster.waitForConvergence()
        #expect(try await cluster.stop(3) == .exit(0))
        let promote = ["site", "promote", "3", "--data", cluster.data, "--yes"]
        for command in [promote, ["recover", "apply", cluster.directory(3), "--yes"]] {
          let run = try await cluster.kvctl(command)
          #expect(run.code == 1 && run.errors.contains("HTTP 401"), "\(run.output)\(run.errors)")
        }
        try await cluster.waitUntilServing()
        let known = try await cluster.kvctl(promote + ["--user", "root:secret"])
        #expect(known.errors.contains("has a leader"), "\(known.errors)")

        cluster.killAll()
        let plan = try await cluster.kvctl(promote)
        let line = "node 2 at \(cluster.endpoint(2)) does not respond (Connection refused)"
        #expect(plan.output.contains(line), "\(plan.output)\(plan.errors)")
      }
    }

    @Test("status reports a split although one side's credential check times out")
    func credentialTimeout() async throws {
      try await Cluster.use { cluster in
        try await cluster.client(
          at: cluster.endpoint(1), deadline: .seconds(60), replyTimeout: .seconds(60)
        ).enableAuthentication(rootPassword: "secret")
        cluster.logIn(Cluster.Credentials(user: "root", password: "secret"))
        try await cluster.waitForConvergence()
        cluster.killAll()
        let recovery = try await cluster.kvctl(["recover", "apply", cluster.directory(2), "--yes"])
        try #require(recovery.code == 0, "\(recovery)")
        for id in [1, 2] {
          // Other peer ports keep node 1 from learning that it is superseded.
          try cluster.start(id, ["--listen-peer", "\(cluster.host):\(7410 + id)"])
          _ = try await eventually("node \(id) listens") {
            (try? RawConnection(cluster.endpoint(id))) != nil ? true : nil
          }
        }
        let status = try await cluster.ctl("status")
        #expect(status.code == 1 && status.errors.contains("the cluster is split"), "\(status)")
      }
    }

    @Test("a recovery does not drop the entries of a log file that it cannot open")
    func unreadableLog() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("a", "1")
        cluster.killAll()
        let wal = cluster.directory(3) + "/wal/"
        for name in Directory.names(in: wal) {
          // Not even root can open a symlink loop.
          try #require(unlink(wal + name) == 0 && symlink(name, wal + name) == 0)
        }
        let run = try await cluster.kvctl(["recover", "plan"] + [2, 3].map(cluster.directory))
        #expect(run.code == 1 && run.errors.contains("cannot read"), "\(run.output)\(run.errors)")
      }
    }

    /// Saves a snapshot that has a service address, and returns its path.
    private func saveSnapshot(of cluster: Cluster) async throws -> String {
      let file = cluster.scratch.path + "/backup"
      let balancer = ["balancer", "add", "shop", "192.0.2.8:80", "--backends", "192.0.2.9:80"]
      try #require(try await cluster.kvctl(balancer + cluster.clientFlags).code == 0)
      try #require(try await cluster.ctl("snapshot", "save", file).code == 0)
      return file
    }

    @Test("a restore names running members, and warns that nothing is copied off-site")
    func restore() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = try await saveSnapshot(of: cluster)
        let running = "node 1 at \(cluster.endpoint(1)) responds"
        let restored = try await cluster.kvctl([
          "snapshot", "restore", file, "--data", cluster.scratch.path + "/again", "--members",
          "1=\(cluster.peer(2))/\(cluster.endpoint(2))",
        ])
        #expect(restored.code == 0 && restored.errors.contains(running), "\(restored.errors)")
        #expect(restored.errors.contains("off-site"))
      }
    }

    @Test("setup --restore is rejected while a member runs, and warns afterwards", .withoutSystemd)
    func setupRestore() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = try await saveSnapshot(of: cluster)
        let running = "node 1 at \(cluster.endpoint(1)) responds"
        let rejected = try await setup(cluster, "--restore", file)
        #expect(rejected.code == 1 && rejected.errors.contains(running), "\(rejected.errors)")
        cluster.killAll()
        let done = try await setup(cluster, "--restore", file)
        #expect(done.code == 0 && done.errors.contains("off-site"), "\(done.errors)")
        #expect(done.errors.contains("does not respond"))
        #expect(done.errors.contains("cannot hold every service address"), "\(done.errors)")
        let repeated = try await setup(cluster, "--restore", file)
        #expect(repeated.code == 1 && repeated.errors.contains("is already node 1"))
      }
    }

    @Test("a new cluster that writes to the same directory does not spoil the old one's backups")
    func sharedBackups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = cluster.scratch.path + "/backups"
        func runNewCluster(keys: Int) async throws -> String {
          Directory.remove(cluster.data)
          try await cluster.create()
          try cluster.start(1, ["--backup-to", backups, "--backup-keep", "1"])
          let id = String(try await cluster.waitUntilServing().cluster.number, radix: 16)
          for key in 0..<keys { try await cluster.client.put("k\(key)", "v") }
          #expect(try await cluster.stop(1) == .exit(0))
          return id
        }
        let old = try await runNewCluster(keys: 2)
        let empty = try await runNewCluster(keys: 0)
        let only = try await cluster.kvctl(["restore", backups])
        #expect(only.output.hasPrefix("2 keys") && only.errors.contains(empty), "\(only.errors)")

        let used = try await runNewCluster(keys: 1)
        let either = try await cluster.kvctl(["restore", backups])
        #expect(either.code == 1 && [old, used].allSatisfy { either.errors.contains($0) })
        for (id, summary) in [(old, "2 keys"), (used, "1 key")] {
          let chosen = try await cluster.kvctl(["restore", backups, "--cluster", id])
          #expect(chosen.output.hasPrefix(summary), "\(chosen.errors)")
        }
      }
    }

    /// Starts a replica that is the only founder.
    private func startFounder(in cluster: Cluster, _ extraArguments: [String]) async throws
      -> Cluster.RunningCommand
    {
      let (directory, host) = (cluster.scratch.path, cluster.host)
      if !Directory.names(in: directory).contains("secret") {
        try #require(
          try await cluster.kvctl(["cluster", "secret", "\(directory)/secret"]).code == 0)
      }
      return try cluster.launch(
        try ExecutablePaths.find().kvnode,
        [
          "--node-name", host, "--node-data", "\(directory)/1", "--listen-client", "\(host):7379",
          "--listen-peer", "\(host):7380", "--cluster-founders", host, "--cluster-secret",
          "\(directory)/secret",
        ] + extraArguments)
    }

    @Test("a founder with backups of a lost cluster waits for a restore")
    func founderWithBackups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = cluster.scratch.path + "/backups"
        func run(_ extraArguments: String..., until isDone: (String) -> Bool) async throws {
          Directory.remove(cluster.scratch.path + "/1")
          let node = try await startFounder(in: cluster, ["--backup-to", backups] + extraArguments)
          defer { node.process.killAndWait() }
          _ = try await eventually("the founder has decided") {
            isDone(TextFile.read(node.outputPrefix + ".err")) ? true : nil
          }
        }
        try await run { _ in Directory.names(in: backups).contains { $0.hasSuffix(".snapshot") }
        }
        try await run { $0.contains("not founding an empty cluster") }
        try await run("--cluster-restore", backups) { $0.contains("off-site") }
      }
    }
  }
}
