import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("A restarted node never goes back in time")
  struct RestartTests {
    private static func post(_ path: String, _ body: String, to cluster: Cluster) throws -> String {
      let connection = try RawConnection(cluster.endpoint(1))
      try connection.send(
        "POST \(path) HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
          + body)
      return try connection.reply()?.text ?? ""
    }

    /// Returns node 1's responses to each kind of local read. The current state is key `k` at
    /// revision 3.
    private static func responses(of cluster: Cluster) async throws -> [String] {
      let node = ["--endpoints", cluster.endpoint(1).description, "--timeout", "3s"]
      let stale = try await cluster.kvctl(["get", "k", "--stale", "-o", "json"] + node)
      return [
        stale.output + stale.errors,
        try post("/v3/kv/range", #"{"key":"aw==","serializable":true}"#, to: cluster),
        try post("/v3/maintenance/status", "{}", to: cluster),
        try post("/v3/maintenance/hashkv", "{}", to: cluster),
      ]
    }

    private static func startAlone(in cluster: Cluster) async throws {
      try cluster.start(1)
      _ = try await eventually("node 1 listens") {
        (try? RawConnection(cluster.endpoint(1))) != nil ? true : nil
      }
    }

    private static func isCurrent(_ response: String) -> Bool {
      response.contains(#"revision":3"#) || response.contains(#""revision":"3""#)
    }

    @Test("after a crash, the permissions in its snapshot open only the diagnostic routes")
    func outdatedPermissions() async throws {
      try await Cluster.use { cluster in
        _ = try await cluster.client.takeSnapshot()
        try await cluster.client(
          at: cluster.endpoint(1), deadline: .seconds(60), replyTimeout: .seconds(60)
        ).enableAuthentication(rootPassword: "secret")
        cluster.killAll()
        // The marker is written in the background. This test is about a crash that comes first.
        unlink(cluster.directory(1) + "/users-sign-in")
        try await Self.startAlone(in: cluster)
        for (path, status) in [
          ("/v1/snapshot", 503), ("/v1/cluster/settings", 503), ("/v1/status", 200),
          ("/v1/vip", 200), ("/v1/vip/history", 200), ("/v1/cluster/limits", 200),
          ("/v1/cluster/epochs", 200), ("/metrics", 200),
        ] {
          let connection = try RawConnection(cluster.endpoint(1))
          try connection.send("GET \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n")
          #expect(try connection.reply()?.status == status, "\(path)")
        }
      }
    }

    @Test("alone, it serves everything after a clean stop, and nothing after a crash")
    func alone() async throws {
      try await Cluster.use { cluster in
        for value in ["old", "new"] { try await cluster.client.put("k", value) }
        try await cluster.waitForConvergence()
        for id in cluster.ids { _ = try await cluster.stop(id) }
        try await Self.startAlone(in: cluster)
        for response in try await Self.responses(of: cluster) {
          #expect(Self.isCurrent(response), "\(response)")
        }
        try cluster.kill(1)
        try await Self.startAlone(in: cluster)
        for response in try await Self.responses(of: cluster) {
          #expect(response.contains("no leader"), "\(response)")
          #expect(!response.contains(#""revision""#), "\(response)")
        }
        let probe = try RawConnection(cluster.endpoint(1))
        try probe.send("GET /readyz/serializable_read HTTP/1.1\r\nHost: localhost\r\n\r\n")
        #expect(try probe.reply()?.status == 503)
        try cluster.start(2)
        _ = try await cluster.waitUntilServing()
        for response in try await Self.responses(of: cluster) {
          #expect(Self.isCurrent(response), "\(response)")
        }
      }
    }
  }
}
