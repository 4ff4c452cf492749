import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import PosixStorage
import Testing

extension EndToEnd {
  @Suite("kvctl cluster up and down")
  struct LocalClusterTests {
    @Test("up and down may be repeated; --node starts one again; nothing else does")
    func upAndDown() async throws {
      try await Cluster.use(starting: false) { cluster in
        defer { killNodes(cluster) }
        let data = ["--data", cluster.data]
        let up = ["cluster", "up", "--detach"]
        let first = try await cluster.kvctl(up + cluster.layout)
        #expect(first.code == 0, "\(first.errors)")
        let pids = nodePIDs(cluster)
        #expect(pids.compactMap { $0 }.count == 3)
        try await cluster.client.put("kept", "x")
        #expect(try await cluster.kvctl(up + data).code == 0)
        #expect(nodePIDs(cluster) == pids, "what ran was started again")
        let other = try await cluster.kvctl(up + data + ["--nodes", "5"])
        #expect(other.code == 2 && other.hasOneErrorLine, "\(other.errors)")

        let two = try #require(pids[1])
        kill(two, SIGKILL)
        _ = try await eventually("node 2 is gone") { nodePIDs(cluster)[1] == nil ? true : nil }
        let back = try await cluster.kvctl(["cluster", "up", "--node", "2"] + data)
        #expect(back.code == 0, "\(back.errors)")
        #expect(nodePIDs(cluster)[1] != nil)
        let twice = try await cluster.kvctl(["cluster", "up", "--node", "2"] + data)
        #expect(twice.code == 1 && twice.hasOneErrorLine, "\(twice.errors)")
        let none = try await cluster.kvctl(["cluster", "up", "--node", "9"] + data)
        #expect(none.code == 2 && none.hasOneErrorLine, "\(none.errors)")
        try await cluster.waitForConvergence()

        let down = try await cluster.kvctl(["cluster", "down"] + data)
        #expect(down.output == "stopped 3 nodes\n", "\(down.errors)")
        let again = try await cluster.kvctl(["cluster", "down"] + data)
        #expect(again.code == 0 && again.output == "nothing was running\n", "\(again.errors)")
        #expect(nodePIDs(cluster) == [nil, nil, nil])
        let alone = try await cluster.kvctl(["cluster", "up", "--node", "2"] + data)
        #expect(alone.code == 0 && alone.output.contains("has no leader"), "\(alone.errors)")
        #expect(try await cluster.kvctl(up + data).code == 0)
        #expect(try await cluster.client.get("kept") != nil)
        #expect(try await cluster.kvctl(["cluster", "down"] + data).code == 0)
      }
    }

    @Test("a secure cluster starts and serves without root's capabilities")
    func unprivileged() async throws {
      try await Cluster.use(starting: false) { cluster in
        defer { killNodes(cluster) }
        let kvctl = try ExecutablePaths.find().kvctl
        func run(_ arguments: [String]) async throws -> Cluster.CommandResult {
          guard getuid() == 0 else { return try await cluster.kvctl(arguments) }
          let dropping = ["--bounding-set=-all", "--inh-caps=-all", kvctl]
          return try await cluster.run("/usr/bin/setpriv", dropping + arguments)
        }
        let up = try await run(["cluster", "up", "--secure", "--detach"] + cluster.layout)
        try #require(up.code == 0, "\(up.errors)")
        let password = TextFile.read(cluster.data + "/root-password").filter { !$0.isNewline }
        let login = cluster.clientFlags + ["--user", "root:\(password)"]
        let commands = [
          ["put", "k", "v"], ["get", "k"], ["status"], ["bench", "put", "--count", "10"],
          ["compact", "--keep", "5"], ["snapshot", "save", cluster.scratch.path + "/saved"],
        ]
        for arguments in commands {
          let result = try await run(arguments + login)
          #expect(result.code == 0, "\(arguments): \(result.errors)")
        }
        // The new user gets the same password as root.
        let file = ["--password-file", cluster.data + "/root-password"]
        #expect(try await run(["user", "add", "eve"] + file + login).code == 0)
        let restricted = cluster.clientFlags + ["--user", "eve:\(password)"]
        for (arguments, cause) in [
          (commands[3], "may not write"), (["compact", "--keep", "1"], "role root"),
        ] {
          let denied = try await run(arguments + restricted)
          #expect(
            denied.code != 0 && denied.errors.contains(cause), "\(arguments): \(denied.errors)")
        }
        let compacted = try await run(commands[4] + login)
        // A follower can apply the compaction after the response.
        let repeated = try await eventually("a compaction with nothing to discard succeeds") {
          () -> String? in
          let result = try await run(commands[4] + restricted)
          return result.code == 0 ? result.output : nil
        }
        #expect(repeated == compacted.output)
        #expect(try await run(["cluster", "down", "--data", cluster.data]).code == 0)
      }
    }

    @Test("--empty starts a node whose directory is gone, and a new one; both become voters")
    func emptyNodes() async throws {
      try await Cluster.use(starting: false) { cluster in
        let data = ["--data", cluster.data]
        defer {
          killNodes(cluster)
          if let pid = try? DirectoryLock.holder(of: cluster.directory(4))?.pid {
            kill(pid, SIGKILL)
          }
        }
        #expect(try await cluster.kvctl(["cluster", "up", "--detach"] + cluster.layout).code == 0)
        let rejected = try await cluster.kvctl(
          ["cluster", "up", "--node", "2", "--empty"] + data)
        #expect(rejected.code == 1 && rejected.hasOneErrorLine, "\(rejected.errors)")
        let two = try #require(nodePIDs(cluster)[1])
        kill(two, SIGKILL)
        _ = try await eventually("node 2 is gone") { nodePIDs(cluster)[1] == nil ? true : nil }
        Directory.remove(cluster.directory(2))
        for id in [2, 4] {
          let run = try await cluster.kvctl(
            ["cluster", "up", "--node", "\(id)", "--empty"] + data)
          #expect(run.code == 0, "\(run.errors)")
          if id == 4 { #expect(try await cluster.addMember(4).code == 0) }
          try await cluster.waitForMember(id, as: .voter)
        }
        try await cluster.waitForConvergence([1, 2, 3, 4])
      }
    }

    private func nodePIDs(_ cluster: Cluster) -> [Int32?] {
      cluster.ids.map { id in
        (try? DirectoryLock.holder(of: cluster.directory(id)))?.pid
      }
    }

    // The nodes are not children of this test, so their PIDs come from their directory locks.
    private func killNodes(_ cluster: Cluster) {
      for pid in nodePIDs(cluster) {
        if let pid { kill(pid, SIGKILL) }
      }
    }
  }
}
