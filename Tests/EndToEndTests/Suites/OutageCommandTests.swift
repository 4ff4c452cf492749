import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Commands for an outage need neither the VIP nor a leader")
  struct OutageCommandTests {
    private func environment(of cluster: Cluster) -> [String] {
      ["HOME=\(cluster.scratch.path)", "XDG_CONFIG_HOME=\(cluster.scratch.path)/.config"]
    }

    /// Saves a context with only `vip`, and a token that is no longer valid.
    private func saveContext(of vip: String, isSecure: Bool, in cluster: Cluster) throws {
      var path = cluster.scratch.path
      for name in [".config", "quoin", "contexts", "site"] {
        path += "/" + name
        mkdir(path, 0o700)
      }
      let url = (isSecure ? "https://" : "") + vip
      try TestDirectory.write(Array("\(url)\n".utf8), to: path + "/endpoints")
      guard isSecure else { return }
      try TestDirectory.write(
        TextFile.bytes(of: cluster.directory(1) + "/tls/authority.pem"),
        to: path + "/cluster-ca.pem")
      try TestDirectory.write(Array("\(url) expired\n".utf8), to: path + "/../../login")
    }

    @Test(
      "on a lone survivor, they reach its node",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason), arguments: [false, true])
    func survivor(isSecure: Bool) async throws {
      try await Cluster.use(starting: false) { cluster in
        let binaries = try ExecutablePaths.find()
        let created = try await cluster.kvctl(
          ["cluster", "init"] + (isSecure ? ["--secure"] : []) + cluster.layout)
        try #require(created.code == 0, "\(created.errors)")
        let host = try await NetworkHost(1, beside: cluster)
        let node = try host.launch([
          binaries.kvnode, "--config", cluster.configuration(1), "--vip-mode", "command",
          "--vip-address", "10.77.0.100", "--vip-command", "/bin/true",
        ])
        defer { node.process.killAndWait() }
        func kvctl(_ variable: String, _ line: String) async throws -> Cluster.CommandResult {
          try await host.run(
            environment(of: cluster) + [variable, binaries.kvctl]
              + line.split(separator: " ").map(String.init))
        }
        let vip = "10.77.0.100:\(cluster.endpoint(1).port)"
        let all = ([vip] + cluster.ids.map { "\(cluster.endpoint($0))" }).joined(separator: ",")
        _ = try await eventually("the node responds") {
          try await kvctl("QUOIN_ENDPOINTS=\(cluster.endpoint(1))", "status").errors
            .contains(#/no leader|no quorum/#) ? true : nil
        }
        try saveContext(of: vip, isSecure: isSecure, in: cluster)

        // Only a node that has authorized the request reports that its subject does not exist.
        for source in ["QUOIN_ENDPOINTS=\(all)", "QUOIN_ENDPOINTS=\(vip)", "QUOIN_CONTEXT=site"] {
          for line in ["address pin web --force --yes", "address unpin web --force"] {
            let run = try await kvctl(source, line)
            try #require(run.errors.contains("no such service address"), "\(source): \(run)")
          }
          let dismissed = try await kvctl(source, "recover dismiss 2 --timeout 2s")
          #expect(dismissed.errors.contains("has seen recovery epoch 2"), "\(source): \(dismissed)")
        }
        unlink(cluster.scratch.path + "/.config/quoin/login")
        let status = try await kvctl("QUOIN_ENDPOINTS=\(vip)", "status")
        #expect(status.errors.contains(#/no leader|no quorum/#), "\(status)")
        let literal = try await kvctl("QUOIN_ENDPOINTS=", "status --endpoints \(vip)")
        #expect(literal.errors.contains("no node responds"), "\(literal)")
        let remote = try await kvctl(
          "QUOIN_ENDPOINTS=10.77.0.200", "address pin web --force --yes --timeout 200ms")
        #expect(remote.code == 4 && remote.errors.contains("run it on that node's"), "\(remote)")
      }
    }

    @Test("a context that was saved with only the VIP reaches the surviving members")
    func savedMembers() async throws {
      try await Cluster.use { cluster in
        let program = try ExecutablePaths.find().kvctl
        func kvctl(_ arguments: String...) async throws -> Cluster.CommandResult {
          try await cluster.run("/usr/bin/env", environment(of: cluster) + [program] + arguments)
        }
        try await cluster.client.put("a", "1")
        try await cluster.client.addUser("ann", password: "example", roles: [])
        try await cluster.client.enableAuthentication(rootPassword: "example")
        cluster.logIn(Cluster.Credentials(user: "root", password: "example"))
        let login = try await kvctl(
          "login", "http://\(cluster.vip)", "--user", "ann:example", "--timeout", "30s")
        try #require(login.code == 0 && login.hasOneErrorLine, "\(login)")
        try await cluster.waitForConvergence()
        let survivor = try await cluster.leader() % cluster.count + 1
        for id in cluster.ids where id != survivor { try cluster.kill(id) }
        _ = try await eventually("status reports the lost quorum") {
          try await kvctl("status").errors.contains("has no leader") ? true : nil
        }
        let members = try await kvctl("member", "ls")
        #expect(members.code == 0, "\(members)")
        #expect(members.errors.contains("using \(cluster.endpoint(survivor))"), "\(members)")
      }
    }

    @Test("snapshot save --stale saves a survivor's state", arguments: [false, true])
    func staleSnapshot(isSecure: Bool) async throws {
      try await Cluster.use(starting: false) { cluster in
        _ = try await cluster.kvctl(
          ["cluster", "init"] + (isSecure ? ["--secure"] : []) + cluster.layout)
        for id in [1, 2] { try cluster.start(id) }
        _ = try await eventually("a key is written") {
          try await cluster.ctl("put", "a", "1").code == 0 ? true : nil
        }
        let own = ["--endpoints", "\(cluster.endpoint(1))"]
        try #require(try await cluster.kvctl(["get", "a"] + own).output == "1")
        try cluster.kill(2)
        _ = try await eventually("there is no leader") {
          try await cluster.ctl("status").errors.contains("has no leader") ? true : nil
        }
        let file = cluster.scratch.path + "/backup"
        let current = try await cluster.ctl("snapshot", "save", file, "--timeout", "2s")
        #expect(current.code == 4 && current.errors.contains("--stale"), "\(current)")
        let waiting = try cluster.launch(
          try ExecutablePaths.find().kvctl, ["snapshot", "save", file] + own)
        _ = try await eventually("it waits for a leader") {
          TextFile.read(waiting.outputPrefix + ".err").contains("--stale") ? true : nil
        }
        let interruptedAt = ContinuousClock.now
        waiting.process.signal(SIGINT)
        let interrupted = try await waiting.finish()
        #expect(interrupted.errors.contains("interrupted"), "\(interrupted)")
        #expect(.now - interruptedAt < .seconds(30) && access(file + ".partial", F_OK) != 0)
        let stale = try await cluster.ctl("snapshot", "save", file, "--stale")
        #expect(stale.code == 0, "\(stale)")
        let verified = try await cluster.kvctl(["snapshot", "verify", file])
        #expect(verified.output.contains("1 key at revision"), "\(verified)")

        // After a crash, only a leader can tell the node which entries are committed.
        try cluster.kill(1)
        try cluster.start(1)
        _ = try await eventually("the node says why it has nothing to save") {
          try await cluster.ctl("snapshot", "save", file, "--stale").errors
            .contains("copy its data directory") ? true : nil
        }
      }
    }
  }
}
