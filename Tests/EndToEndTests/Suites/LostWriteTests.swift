import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("A last write that the disks lose")
  struct LostWriteTests {
    private static let marker = "the-last-write"

    /// Corrupts the record that holds `marker`, or erases it and everything after it.
    private func damage(_ id: Int, of cluster: Cluster, erasing: Bool) throws {
      let path = cluster.directory(id) + "/wal/1.log"
      let log = Array(TextFile.bytes(of: path).prefix(1 << 18))
      let offset = try #require(log.firstRange(of: Array(Self.marker.utf8))).lowerBound
      guard erasing else { return try TestDirectory.flipBit(in: path, at: offset) }
      let head = try #require(log[..<offset].ranges(of: Array("QREC".utf8)).last).lowerBound
      try TestDirectory.write([UInt8](repeating: 0, count: 1 << 18), to: path, at: head)
    }

    private func waitForLog(of id: Int, in cluster: Cluster, _ text: String, times: Int = 1)
      async throws
    {
      _ = try await eventually("node \(id) logs '\(text)'") {
        cluster.log(of: id).ranges(of: text).count >= times ? true : nil
      }
    }

    private func get(_ path: String, at id: Int, in cluster: Cluster) throws -> String {
      let connection = try RawConnection(cluster.endpoint(id))
      try connection.send("GET \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n")
      return try #require(try connection.reply()).text
    }

    @Test(
      "a single node waits, even after a kill, until it is recovered", arguments: [false, true])
    func singleNode(erasing: Bool) async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("kept", "1")
        try await cluster.client.put("k", Self.marker)
        #expect(try await cluster.stop(1) == .exit(0))
        try damage(1, of: cluster, erasing: erasing)
        for run in 1...2 {
          try cluster.start(1)
          try await waitForLog(of: 1, in: cluster, "see kvctl recover plan", times: run)
          let response = try await eventually("the node responds") {
            try? get("/v1/kv/k?timeout_ms=2000", at: 1, in: cluster)
          }
          #expect(response.contains("no_quorum"), "\(response)")
          try cluster.kill(1)
        }
        let applied = try await cluster.kvctl(["recover", "apply", cluster.directory(1), "--yes"])
        #expect(applied.code == 0 && !applied.output.contains("nothing that was"), "\(applied)")
        try cluster.start(1)
        _ = try await cluster.waitUntilServing()
        #expect(try await cluster.readAll("k") == ["kept": "1"])
      }
    }

    @Test("one intact copy repairs a majority")
    func majority() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("k", Self.marker)
        try await cluster.waitForConvergence()
        for id in cluster.ids { _ = try await cluster.stop(id) }
        for id in 1...2 { try damage(id, of: cluster, erasing: true) }
        for id in cluster.ids { try cluster.start(id) }
        _ = try await cluster.waitUntilServing()
        try await cluster.waitForConvergence()
        #expect(try await cluster.readAll("k") == ["k": Self.marker])
        #expect(try get("/metrics", at: 1, in: cluster).contains("quoin_log_discards_total 1\n"))
      }
    }

    @Test("a learner that has applied the write is refilled", arguments: [false, true])
    func learner(inSnapshot: Bool) async throws {
      try await Cluster.use { cluster in
        try await cluster.makeLeader(1)
        #expect(try await cluster.ctl("member", "demote", "3").code == 0)
        try await cluster.waitForMember(3, as: .learner)
        try await cluster.client.put("k", Self.marker)
        if inSnapshot {
          #expect(try await cluster.ctl("snapshot", "save", cluster.scratch.path + "/s").code == 0)
          try await waitForLog(of: 3, in: cluster, "wrote a snapshot of")
        }
        try await cluster.waitForConvergence()
        for id in 1...2 { try cluster.signal(id, SIGSTOP) }
        for id in 1...2 {
          try cluster.kill(id)
          try damage(id, of: cluster, erasing: true)
          let snapshots = cluster.directory(id) + "/snapshots"
          for name in Directory.names(in: snapshots) { unlink(snapshots + "/" + name) }
        }
        #expect(try await cluster.stop(3) == .exit(0))
        for id in 1...2 { try cluster.start(id) }
        _ = try await eventually("the voters serve") { try? await cluster.client.put("new", "1") }
        try cluster.start(3)
        try await waitForLog(of: 3, in: cluster, "has forked")
        try await cluster.waitForConvergence()
        #expect(try !get("/metrics", at: 3, in: cluster).contains("quoin_log_discards_total 0\n"))
      }
    }
  }
}
