import ClusterHarness
import Glibc
import KeyValueClient
import TestTraits
import Testing

extension EndToEnd {
  /// Units and sysctls need systemd, and are covered by `scripts/trials/runbook --only host`.
  @Suite("kvctl setup without systemd", .withoutSystemd)
  struct SetupTests {
    /// Returns `kvctl setup` arguments that keep all files below `root`.
    private func setup(in root: String, beside cluster: Cluster) -> [String] {
      [
        "setup", "--host", cluster.host, "--client-port", "7401", "--peer-port", "7411",
        "--config", root + "/etc/node.yaml", "--data", root + "/lib/quoin",
      ]
    }

    /// Returns every path below `path` with its contents. Lock files are skipped, because they
    /// record their last holder.
    private func contents(of path: String) -> [String: [UInt8]] {
      var all = [path: TextFile.bytes(of: path)]
      for name in Directory.names(in: path) where name != "lock" {
        all.merge(contents(of: "\(path)/\(name)")) { first, _ in first }
      }
      return all
    }

    /// Sends a signal to a join that is waiting for the operator to start the node.
    private func interrupt(
      _ arguments: [String], with signal: Int32, _ cluster: Cluster
    ) async throws -> Cluster.CommandResult {
      let join = ["--join", cluster.endpoint(1).description]
      let started = try cluster.launch(try ExecutablePaths.find().kvctl, arguments + join)
      _ = try await eventually("setup waits for the node") {
        TextFile.read(started.outputPrefix + ".err").contains("start the node manually")
          ? true : nil
      }
      started.process.signal(signal)
      return try await started.finish()
    }

    @Test("an interrupted join leaves nothing behind", arguments: [SIGINT, SIGTERM, SIGHUP])
    func interruptedJoin(_ signal: Int32) async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let root = cluster.scratch.path + "/machine"
        let arguments = setup(in: root, beside: cluster) + ["--backup", root + "/backups/quoin"]
        let run = try await interrupt(arguments, with: signal, cluster)
        #expect(run.code == 1 && run.errors.contains("interrupted; the setup was undone"), "\(run)")
        #expect(access(root, F_OK) != 0, "\(contents(of: root).keys)")
      }
    }

    @Test("a repeated setup reports a change only if it makes one")
    func changes() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let root = cluster.scratch.path + "/machine"
        let arguments = setup(in: root, beside: cluster) + ["--plain", "-o", "json"]
        let backup = ["--backup", root + "/backups"]
        for (flags, isChanged) in [([], true), ([], false), (backup, true), (backup, false)] {
          let run = try await cluster.kvctl(arguments + flags)
          #expect(run.output.contains("\"changed\":\(isChanged)"), "\(run)")
        }
      }
    }

    @Test("a configuration that cannot be parsed is not taken for a new machine")
    func invalidConfiguration() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let path = cluster.scratch.path + "/node.yaml"
        try TestDirectory.write(Array("node:\n\tid: 1\n".utf8), to: path)
        let run = try await cluster.kvctl(["setup", "--config", path])
        #expect(run.code != 0 && run.errors.contains(path), "\(run)")
        #expect(!run.errors.contains("--host"), "\(run)")
      }
    }

    @Test("after a forgotten --restore, moving the named files away lets the restore succeed")
    func forgottenRestore() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let (root, file) = (cluster.scratch.path + "/machine", cluster.scratch.path + "/backup")
        try #require(try await cluster.ctl("snapshot", "save", file).code == 0)
        cluster.killAll()
        let arguments = setup(in: root, beside: cluster)
        try #require(try await cluster.kvctl(arguments).code == 0)
        let rejected = try await cluster.kvctl(arguments + ["--restore", file])
        #expect(rejected.code == 1, "\(rejected)")
        for word in rejected.errors.split(separator: " ") where word.hasPrefix(root) {
          if unlink(String(word)) != 0 { Directory.remove(String(word)) }
        }
        let restored = try await cluster.kvctl(arguments + ["--restore", file])
        #expect(restored.code == 0, "\(restored)")
      }
    }

    @Test("--vip none warns that a configured VIP stays")
    func keptVIP() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let root = cluster.scratch.path + "/machine"
        let arguments = setup(in: root, beside: cluster) + ["--plain", "--vip", "none"]
        let warning = "does not remove the VIP"
        let first = try await cluster.kvctl(arguments)
        #expect(first.code == 0 && !first.errors.contains(warning), "\(first)")
        let path = root + "/etc/node.yaml"
        let vip = "vip:\n  mode: interface\n  address: 127.0.0.100\n  interface: lo\n"
        try TestDirectory.write(TextFile.bytes(of: path) + Array(vip.utf8), to: path)
        let second = try await cluster.kvctl(arguments)
        #expect(second.code == 0 && second.errors.contains(warning), "\(second)")
      }
    }

    /// Writes a node.yaml with the cluster's VIP, since `--vip` accepts no loopback address.
    private func configureVIP(of cluster: Cluster, in root: String) throws {
      for path in [root, root + "/etc"] { mkdir(path, 0o700) }
      let vip = "vip:\n  mode: interface\n  address: \(cluster.vip.host)/32\n  interface: lo\n"
      try TestDirectory.write(Array(vip.utf8), to: root + "/etc/node.yaml")
    }

    @Test("no cluster is created where another one has the VIP", arguments: [false, true])
    func occupiedVIP(isSecure: Bool) async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(
          ["cluster", "init"] + (isSecure ? ["--secure"] : []) + cluster.layout)
        try cluster.start(1)
        _ = try await eventually("the VIP is served") {
          try await cluster.kvctl(["put", "a", "1", "--endpoints", "\(cluster.vip)"]).code == 0
            ? true : nil
        }
        let root = cluster.scratch.path + "/machine"
        try configureVIP(of: cluster, in: root)
        let before = contents(of: root)
        let join =
          "kvctl setup --join \(isSecure ? "TOKEN" : "\(cluster.vip)") --host \(cluster.host) "
          + "--client-port 7401 --peer-port 7411"
        for flags in [[], ["--plain"]] {
          let run = try await cluster.kvctl(setup(in: root, beside: cluster) + flags)
          #expect(run.code == 1 && run.errors.contains(join), "\(run)")
          let isUnchanged = contents(of: root) == before
          #expect(isUnchanged)
        }
      }
    }

    @Test("a restore needs --ignore-running at an occupied VIP, and a repeated setup does not")
    func restoreAtOccupiedVIP() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let (root, file) = (cluster.scratch.path + "/machine", cluster.scratch.path + "/backup")
        // The backup's member is gone, as when the cluster has moved to other machines since.
        try await Cluster.use(nodes: 1) { earlier in
          try #require(try await earlier.ctl("snapshot", "save", file).code == 0)
        }
        try configureVIP(of: cluster, in: root)
        let arguments = setup(in: root, beside: cluster)
        let rejected = try await cluster.kvctl(arguments + ["--restore", file])
        #expect(rejected.code == 1 && rejected.errors.contains("at the VIP"), "\(rejected)")
        let drill = try await cluster.kvctl(arguments + ["--restore", file, "--ignore-running"])
        #expect(drill.code == 0 && drill.errors.contains("at the VIP"), "\(drill)")
        let repeated = try await cluster.kvctl(arguments)
        #expect(repeated.code == 0 && !repeated.errors.contains("at the VIP"), "\(repeated)")
      }
    }

    @Test("a failed join with --reset puts the old data back")
    func reset() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let root = cluster.scratch.path + "/machine"
        let arguments = setup(in: root, beside: cluster)
        try #require(try await cluster.kvctl(arguments + ["--plain"]).code == 0)
        let before = contents(of: root)
        let run = try await interrupt(arguments + ["--reset"], with: SIGINT, cluster)
        #expect(run.errors.contains("the setup was undone"), "\(run)")
        let after = contents(of: root)
        let isRestored = after == before
        #expect(isRestored, "\(after.keys.sorted())")
      }
    }

    @Test("the undo of --reset leaves a directory alone that it did not create")
    func foreignDirectory() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let root = cluster.scratch.path + "/machine"
        let arguments = setup(in: root, beside: cluster)
        try #require(try await cluster.kvctl(arguments + ["--plain"]).code == 0)
        let other = root + "/lib/quoin/n7"
        for path in [other, other + "/wal"] { try #require(mkdir(path, 0o700) == 0) }
        try TestDirectory.write([1], to: other + "/wal/1.log")
        let run = try await cluster.kvctl(
          arguments + ["--reset", "--join", cluster.endpoint(1).description])
        #expect(run.code != 0 && TextFile.bytes(of: other + "/wal/1.log") == [1], "\(run)")
      }
    }

    @Test("--reset rejects a directory with several nodes before it redeems the token")
    func resetBesideOtherNodes() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try cluster.start(1)
        try await cluster.encryptedClient().put("a", "1")
        let created = try await cluster.kvctl(["member", "token", "--data", cluster.data])
        let token = try #require(created.output.split(whereSeparator: \.isWhitespace).last)
        let root = cluster.scratch.path + "/machine"
        let arguments = setup(in: root, beside: cluster)
        try #require(try await cluster.kvctl(arguments + ["--plain"]).code == 0)
        // The token is for node 2: its directory would be written to, and the other removed.
        for other in ["n2", "n3"].map({ "\(root)/lib/quoin/\($0)" }) {
          for path in [other, other + "/wal"] { try #require(mkdir(path, 0o700) == 0) }
          try TestDirectory.write([1], to: other + "/wal/1.log")
        }
        let before = contents(of: root)
        let run = try await cluster.kvctl(arguments + ["--reset", "--join", String(token)])
        #expect(run.code == 1 && run.errors.contains("the token was not used"), "\(run)")
        let isUnchanged = contents(of: root) == before
        #expect(isUnchanged)
      }
    }

    @Test("a failed restore leaves nothing behind")
    func restore() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let (root, saved) = (cluster.scratch.path + "/machine", cluster.scratch.path + "/saved")
        try #require(try await cluster.ctl("snapshot", "save", saved).code == 0)
        let run = try await cluster.kvctl(
          setup(in: root, beside: cluster) + [
            "--restore", saved, "--ignore-running", "--backup", saved + "/below",
          ])
        #expect(run.code == 1 && run.errors.contains("the setup was undone"), "\(run)")
        #expect(access(root, F_OK) != 0, "\(contents(of: root).keys)")
      }
    }

    @Test("a node's certificate is rejected wherever a CA is expected")
    func notACA() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let created = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try #require(created.code == 0, "\(created.errors)")
        let (tls, root) = (cluster.directory(1) + "/tls", cluster.scratch.path + "/machine")
        let leaf = cluster.scratch.path + "/leaf.pem"
        try TestDirectory.write(
          TextFile.bytes(of: tls + "/node.pem") + TextFile.bytes(of: tls + "/node.key"), to: leaf)
        let run = try await cluster.kvctl(setup(in: root, beside: cluster) + ["--ca", leaf])
        #expect(run.code == 2 && run.errors.contains("not a CA certificate"), "\(run)")
        #expect(access(root, F_OK) != 0)
        let checked = try await cluster.kvnode([
          "--config", cluster.configuration(1), "--check-config", "--tls-users", tls + "/node.pem",
        ])
        #expect(checked.code == 2 && checked.errors.contains("no CA certificate"), "\(checked)")
      }
    }
  }
}
