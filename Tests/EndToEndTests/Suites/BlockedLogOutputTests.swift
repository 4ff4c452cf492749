import ClusterHarness
import Testing

extension EndToEnd {
  @Suite("Blocked log output")
  struct BlockedLogOutputTests {
    @Test("nodes whose standard error is a full pipe elect, serve, hand over and stop")
    func fullPipe() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.create()
        let pipes = try cluster.ids.map { try FullPipe(at: "\(cluster.scratch.path)/node\($0)") }
        for id in cluster.ids { try cluster.start(id, errors: pipes[id - 1].path) }
        try await cluster.waitUntilServing()
        let leader = try await cluster.leader()
        try await cluster.client.put("unread", "1")
        #expect(try await cluster.stop(leader) == .exit(0))
        try await cluster.client.put("unread", "2")
        #expect(try await cluster.client.get("unread") == "2")
        // Once the pipe is drained, the lines logged in the meantime arrive.
        let other = leader % cluster.count + 1
        _ = try await eventually("the status reports the output") {
          try await cluster.ctl("status", "-o", "json").output.contains("log_blocked") ? true : nil
        }
        var output = ""
        _ = try await eventually("node \(other) is read again") {
          output += pipes[other - 1].read()
          return output.contains("serves clients at") && output.contains("in term") ? true : nil
        }
      }
    }
  }
}
