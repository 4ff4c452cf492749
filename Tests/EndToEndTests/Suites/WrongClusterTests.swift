import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import PosixStorage
import Testing

extension EndToEnd {
  /// Mistakes that operators make with several clusters, or with copies of one.
  @Suite("kvctl never acts on the wrong cluster")
  struct WrongClusterTests {
    private func up(_ cluster: Cluster, _ data: String, _ extraArguments: [String] = [])
      async throws
      -> Cluster.CommandResult
    {
      try await cluster.kvctl(["cluster", "up", "--detach", "--data", data] + extraArguments)
    }

    private func down(_ cluster: Cluster, _ data: String) async throws -> Cluster.CommandResult {
      try await cluster.kvctl(["cluster", "down", "--data", data])
    }

    @Test("a second cluster at the same addresses is rejected, and their owner is named")
    func second() async throws {
      try await Cluster.use(starting: false) { cluster in
        let layout = Array(cluster.layout.dropFirst(2))
        #expect(try await up(cluster, cluster.data, layout).code == 0)
        let pid = try #require(try DirectoryLock.holder(of: cluster.directory(1))?.pid)
        let other = cluster.scratch.path + "/other"
        for extraArguments in [layout, layout + ["--fresh"]] {
          let rejected = try await up(cluster, other, extraArguments)
          #expect(rejected.code == 1 && rejected.hasOneErrorLine, "\(rejected.errors)")
          #expect(rejected.output.isEmpty)
          for word in [cluster.endpoint(1).description, "process \(pid)", cluster.directory(1)] {
            #expect(rejected.errors.contains(word), "\(rejected.errors)")
          }
          #expect(Directory.names(in: other).isEmpty)
        }
        // Use different ports, but the first cluster's VIP.
        let address = try await up(
          cluster, other, layout + ["--client-base", "7481", "--peer-base", "7491"])
        #expect(address.code == 1 && address.errors.contains("\(cluster.vip) is already in use"))
        #expect(try await down(cluster, cluster.data).output == "stopped 3 nodes\n")
      }
    }

    @Test("a copied cluster uses its own files, and starts only if the original is stopped")
    func copied() async throws {
      try await Cluster.use(starting: false) { cluster in
        let second = cluster.scratch.path + "/copy"
        #expect(try await up(cluster, cluster.data, Array(cluster.layout.dropFirst(2))).code == 0)
        try await cluster.client.put("where", "both")
        #expect(try await down(cluster, cluster.data).code == 0)
        mkdir(second, 0o700)
        try Directory.copyContents(of: cluster.data, to: second)
        #expect(try await up(cluster, second).code == 0)
        try await cluster.client.put("where", "copy")
        #expect(try DirectoryLock.holder(of: cluster.directory(1)) == nil)
        let rejected = try await up(cluster, cluster.data)
        #expect(
          rejected.code == 1 && rejected.errors.contains("\(second)/n1"), "\(rejected.errors)")
        // A node of the original must not join the running copy either.
        let two = try #require(try DirectoryLock.holder(of: second + "/n2")?.pid)
        kill(two, SIGKILL)
        _ = try await eventually("node 2 is gone") {
          try DirectoryLock.holder(of: second + "/n2") == nil ? true : nil
        }
        let one = try await cluster.kvctl(
          ["cluster", "up", "--node", "2", "--data", cluster.data])
        #expect(one.code == 1 && one.errors.contains("is already in use"), "\(one.errors)")
        #expect(try await down(cluster, cluster.data).output == "nothing was running\n")
        let typo = try await down(cluster, second + "x")
        #expect(typo.output.isEmpty && typo.errors.contains("nothing was stopped"), "\(typo)")
        #expect(try await down(cluster, second).output == "stopped 2 nodes\n")
        #expect(try await up(cluster, cluster.data).code == 0)
        #expect(try await cluster.client.get("where") == "both")
        #expect(try await down(cluster, cluster.data).code == 0)
      }
    }

    @Test("down signals only kvnode processes, whatever PID a lock file contains")
    func unrelatedProcesses() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.create()
        let unrelated = try ChildProcess(["sleep", "60"], log: "/dev/null")
        defer { unrelated.killAndWait() }
        // A node in a container leaves a PID that belongs to an unrelated process on the host.
        let path = cluster.directory(1) + "/lock"
        try TestDirectory.write(Array("\(unrelated.pid)\n".utf8), to: path)
        #expect(try await down(cluster, cluster.data).output == "nothing was running\n")
        let file = open(path, O_RDONLY | O_CLOEXEC)
        defer { close(file) }
        #expect(flock(file, LOCK_EX | LOCK_NB) == 0)
        let rejected = try await down(cluster, cluster.data)
        #expect(rejected.code == 1 && rejected.hasOneErrorLine, "\(rejected.errors)")
        #expect(rejected.errors.contains("process \(getpid())"), "\(rejected.errors)")
        #expect(unrelated.exitStatus() == nil)
      }
    }

    @Test("deleting all keys requires --all")
    func deleteAll() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for key in ["a", "b"] { try await cluster.client.put(key, "1") }
        for arguments in [["--prefix", ""], ["--start", ""]] {
          let rejected = try await cluster.kvctl(["del"] + arguments + cluster.clientFlags)
          #expect(rejected.code == 2 && rejected.errors.contains("--all"), "\(rejected.errors)")
        }
        #expect(try await cluster.kvctl(["del", "--prefix="] + cluster.clientFlags).code == 2)
        #expect(try await cluster.readAll("").count == 2)
        let done = try await cluster.ctl("del", "--prefix", "", "--all")
        #expect(done.code == 0 && done.output.hasPrefix("deleted 2"), "\(done.errors)")
      }
    }
  }
}
