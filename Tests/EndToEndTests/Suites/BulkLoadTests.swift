import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("kvctl load and WAL inspection")
  struct BulkLoadTests {
    @Test("pitfall 60: a load survives the leader's death and an interruption, complete")
    func load() async throws {
      try await Cluster.use { cluster in
        let records = (1...6000).map { ("pkg/\($0)", "record \($0) " + padding($0)) }
        let file = cluster.scratch.path + "/records.tsv"
        let state = cluster.scratch.path + "/load.state"
        let text = records.map { "\($0.0)\t\($0.1)\n" }.joined()
        try TestDirectory.write(Array(text.utf8), to: file)
        let command = ["load", file, "--state", state, "--in-flight", "16"] + cluster.clientFlags
        let programs = try ExecutablePaths.find()
        let first = try cluster.launch(programs.kvctl, command)
        try await waitUntilLoaded(cluster, atLeast: 500)
        let leader = try await cluster.leader()
        try cluster.kill(leader)
        try await waitUntilLoaded(cluster, atLeast: 1500)
        first.process.signal(SIGINT)
        _ = try await first.process.waitForExit()
        try cluster.start(leader)
        let second = try await cluster.kvctl(command + ["-o", "json"])
        #expect(second.code == 0, "\(second.errors)")
        let summary = JSONFields(second.output.split(separator: "\n").last ?? "")
        let counts = [summary["loaded"], summary["skipped"]].map { $0.flatMap { Int($0) } ?? -1 }
        #expect(counts[0] + counts[1] == records.count, "\(second.output)")
        let third = try await cluster.kvctl(command + ["-o", "json"])
        #expect(JSONFields(third.output)["loaded"] == "0", "\(third.output)\(third.errors)")
        let found = try await cluster.readAll("pkg/")
        #expect(found.count == records.count)
        #expect(records.allSatisfy { found[$0.0] == $0.1 })
        try await cluster.waitForConvergence()
      }
    }

    @Test("a signal interrupts a load that is blocked on its input")
    func stalledInput() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let pipe = cluster.scratch.path + "/records.fifo"
        #expect(mkfifo(pipe, 0o600) == 0)
        // Open both ends of the FIFO, so that kvctl neither blocks in open nor reads end-of-file.
        let held = open(pipe, O_RDWR | O_CLOEXEC)
        defer { close(held) }
        let record = Array("a\t1\n".utf8)
        #expect(write(held, record, record.count) == record.count)
        let programs = try ExecutablePaths.find()
        let load = try cluster.launch(
          programs.kvctl, ["load", pipe, "--format", "tsv"] + cluster.clientFlags)
        // kvctl handles the signal only once it has started.
        _ = try await eventually("kvctl has read the record") { () -> Bool? in
          var unread = pollfd(fd: held, events: Int16(POLLIN), revents: 0)
          return poll(&unread, 1, 0) == 0 ? true : nil
        }
        load.process.signal(SIGINT)
        #expect(try await load.process.waitForExit() == .exit(1))
        #expect(try await load.finish().errors.contains("interrupted"))
      }
    }

    @Test("wal verify and wal dump read a stopped node's directory, and change nothing")
    func inspection() async throws {
      try await Cluster.use { cluster in
        for number in 1...20 {
          try await cluster.client.put("k\(number)", "value")
        }
        try await cluster.waitForConvergence()
        #expect(try await cluster.ctl("snapshot", "save").code == 0)
        #expect(try await cluster.stop(2) == .exit(0))
        let files = ["ballot", "identity", "wal/1.log"].map { cluster.directory(2) + "/" + $0 }
        let before = files.map(TextFile.bytes(of:))
        let result = try await cluster.kvctl(["wal", "verify", "-o", "json", cluster.directory(2)])
        #expect(result.code == 0, "\(result.errors)")
        #expect(JSONFields(result.output)["troubles"] == "[]", "\(result.output)")
        let dump = try await cluster.kvctl(["wal", "dump", "-o", "json", cluster.directory(2)])
        #expect(dump.code == 0, "\(dump.errors)")
        let kinds = dump.output.split(separator: "\n").map { JSONFields($0)["kind"] ?? "none" }
        #expect(Set(["identity", "ballot", "segment", "entry"]).isSubset(of: Set(kinds)))
        #expect(kinds.filter { $0 == "entry" }.count >= 22)
        let table = try await cluster.kvctl(["wal", "dump", cluster.directory(2)])
        #expect(table.code == 0 && !table.output.isEmpty)
        #expect(files.map(TextFile.bytes(of:)) == before)
        let nothing = try await cluster.kvctl(["wal", "verify", cluster.scratch.path])
        #expect(nothing.code == 1 && nothing.hasOneErrorLine, "\(nothing.errors)")
      }
    }

    private func padding(_ number: Int) -> String {
      String(repeating: "x\(number % 7)", count: 60 + number % 40)
    }

    private func waitUntilLoaded(_ cluster: Cluster, atLeast count: UInt64) async throws {
      let query = RangeQuery(range: .prefix(Array("pkg/".utf8)[...]), content: .countOnly)
      _ = try await eventually("\(count) records are there") {
        let page = try? await cluster.client.page(query)
        return page.map { $0.count >= count } == true ? true : nil
      }
    }
  }
}
