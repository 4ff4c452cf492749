import ClientProtocol
import Glibc
import KeyValueClient
import PosixStorage
import Testing

extension EndToEnd {
  /// What people do who have more than one cluster, or more than one copy of it.
  @Suite("kvctl never hits another cluster than the one that is meant")
  struct WrongClusterTests {
    private func up(_ cluster: Cluster, _ data: String, _ more: [String] = []) async throws
      -> Cluster.Run
    {
      try await cluster.kvctl(["cluster", "up", "--detach", "--data", data] + more)
    }

    private func down(_ cluster: Cluster, _ data: String) async throws -> Cluster.Run {
      try await cluster.kvctl(["cluster", "down", "--data", data])
    }

    @Test("a second one at the first one's addresses is refused, and says who has them")
    func second() async throws {
      try await Cluster.use(starting: false) { cluster in
        let layout = Array(cluster.layout.dropFirst(2))
        #expect(try await up(cluster, cluster.data, layout).code == 0)
        let pid = try #require(try DirectoryLock.holder(of: cluster.directory(1))?.pid)
        let other = cluster.folder.path + "/other"
        for more in [layout, layout + ["--fresh"]] {
          let refused = try await up(cluster, other, more)
          #expect(refused.code == 1 && refused.isOneLineOfErrors, "\(refused.errors)")
          #expect(refused.output.isEmpty)
          for word in [cluster.endpoint(1).description, "process \(pid)", cluster.directory(1)] {
            #expect(refused.errors.contains(word), "\(refused.errors)")
          }
          #expect(Folder.names(in: other).isEmpty)
        }
        // With ports of its own, but the address of the first.
        let address = try await up(
          cluster, other, layout + ["--client-base", "7481", "--peer-base", "7491"])
        #expect(address.code == 1 && address.errors.contains("\(cluster.vip) is already in use"))
        #expect(try await down(cluster, cluster.data).output == "stopped 3 nodes\n")
      }
    }

    @Test("a copy runs on the copy, and only when the original does not")
    func copied() async throws {
      try await Cluster.use(starting: false) { cluster in
        let second = cluster.folder.path + "/copy"
        #expect(try await up(cluster, cluster.data, Array(cluster.layout.dropFirst(2))).code == 0)
        try await cluster.client.put("where", "both")
        #expect(try await down(cluster, cluster.data).code == 0)
        mkdir(second, 0o700)
        try Folder.copy(cluster.data, to: second)
        #expect(try await up(cluster, second).code == 0)
        try await cluster.client.put("where", "copy")
        #expect(try DirectoryLock.holder(of: cluster.directory(1)) == nil)
        let refused = try await up(cluster, cluster.data)
        #expect(refused.code == 1 && refused.errors.contains("\(second)/n1"), "\(refused.errors)")
        // Nor may one of its nodes join the other's.
        let two = try #require(try DirectoryLock.holder(of: second + "/n2")?.pid)
        kill(two, SIGKILL)
        _ = try await eventually("node 2 is gone") {
          try DirectoryLock.holder(of: second + "/n2") == nil ? true : nil
        }
        let one = try await cluster.kvctl(
          ["cluster", "up", "--node", "2", "--data", cluster.data])
        #expect(one.code == 1 && one.errors.contains("is already in use"), "\(one.errors)")
        #expect(try await down(cluster, cluster.data).output == "nothing was running\n")
        #expect(try await down(cluster, second).output == "stopped 2 nodes\n")
        #expect(try await up(cluster, cluster.data).code == 0)
        #expect(try await cluster.client.get("where") == "both")
        #expect(try await down(cluster, cluster.data).code == 0)
      }
    }

    @Test("down signals kvnodes alone, whatever number stands in a lock")
    func strangers() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.create()
        let stranger = try ChildProcess(
          "/usr/bin/sleep", ["60"], output: "/dev/null", errors: "/dev/null")
        defer { stranger.end() }
        // What a node in a container leaves: a number that is somebody else's here.
        let path = cluster.directory(1) + "/lock"
        try Folder.write(Array("\(stranger.pid)\n".utf8), to: path)
        #expect(try await down(cluster, cluster.data).output == "nothing was running\n")
        let file = open(path, O_RDONLY | O_CLOEXEC)
        defer { close(file) }
        #expect(flock(file, LOCK_EX | LOCK_NB) == 0)
        let refused = try await down(cluster, cluster.data)
        #expect(refused.code == 1 && refused.isOneLineOfErrors, "\(refused.errors)")
        #expect(refused.errors.contains("process \(getpid())"), "\(refused.errors)")
        #expect(stranger.ended() == nil)
      }
    }

    @Test("everything is deleted only when that is said in words")
    func everything() async throws {
      try await Cluster.use { cluster in
        for key in ["a", "b"] { try await cluster.client.put(key, "1") }
        for words in [["--prefix", ""], ["--start", ""]] {
          let refused = try await cluster.kvctl(["del"] + words + cluster.connection)
          #expect(refused.code == 2 && refused.errors.contains("--all"), "\(refused.errors)")
        }
        #expect(try await cluster.kvctl(["del", "--prefix="] + cluster.connection).code == 2)
        #expect(try await cluster.everything("").count == 2)
        let done = try await cluster.ctl("del", "--prefix", "", "--all")
        #expect(done.code == 0 && done.output.hasPrefix("deleted 2"), "\(done.errors)")
      }
    }
  }
}
