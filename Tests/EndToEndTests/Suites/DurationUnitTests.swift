import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Durations without a unit")
  struct DurationUnitTests {
    private static let bare = #"{"ttl":3600}"#

    private func start(_ cluster: Cluster) async throws {
      try cluster.launcher.bootstrap(Array(cluster.ids), level: .oldestLive)
      for id in cluster.ids {
        try cluster.launcher.spec(id).writeConfiguration()
        try cluster.start(id)
      }
      _ = try await eventually("every voter is in sync") {
        (try? await cluster.client.status())?.canLose == 1 ? true : nil
      }
    }

    @Test(
      "a follower's client holds up an upgrade, and is named only to root")
    func sender() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await start(cluster)
        let token = try await cluster.addApplications(["ann"])[0]
        let follower = try await cluster.leader() % cluster.count + 1
        let granted = try cluster.http("POST /v1/leases", Self.bare, at: follower, token: token)
        #expect(granted.text.contains(#""ttl_ms":3600"#))
        let refused = try await cluster.ctl("cluster", "upgrade")
        #expect(refused.code == 1)
        #expect(
          refused.errors.contains("node \(follower) received one from user ann at address 127."),
          "\(refused.errors)")
        for (line, status) in [("POST /v1/cluster/upgrade", 403), ("GET /v1/cluster", 200)] {
          let reply = try cluster.http(line, at: follower, token: token)
          #expect(reply.status == status && !reply.text.contains("user ann"))
        }

        let forced = try await cluster.ctl("cluster", "upgrade", "--force")
        #expect(forced.code == 0, "\(forced.errors)")
        try await cluster.waitForConvergence()
        for id in cluster.ids {
          let rejected = try cluster.http("POST /v1/leases", Self.bare, at: id, token: token)
          #expect(rejected.status == 400 && rejected.text.contains("3600s or 3600ms"))
        }
        #expect(try await cluster.ctl("cluster", "upgrade").code == 0)
      }
    }

    @Test("an unreachable member holds up an upgrade, and kvctl's own requests do not")
    func unreachable() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await start(cluster)
        #expect(try await cluster.ctl("lease", "grant", "10").code == 0)
        #expect(try await cluster.ctl("put", "a", "b", "--ttl", "10").code == 0)
        #expect(
          try await cluster.kvctl(["lock", "job"] + cluster.clientFlags + ["--", "true"]).code == 0)
        let follower = try await cluster.leader() % cluster.count + 1
        try cluster.signal(follower, SIGSTOP)
        let refused = try await cluster.ctl("cluster", "upgrade")
        #expect(
          refused.errors.contains("node \(follower) is unreachable, so"), "\(refused.errors)")
        try cluster.signal(follower, SIGCONT)
        _ = try await eventually("the level is raised") {
          try await cluster.ctl("cluster", "upgrade").code == 0 ? true : nil
        }
      }
    }

    @Test("a new cluster rejects them, also right after a crash")
    func newCluster() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for _ in 1...2 {
          let status = try await eventually("the node has applied its log") { () -> Int? in
            let status = (try? cluster.http("PUT /v1/kv/a?ttl=3600", "x"))?.status
            return status == 503 ? nil : status
          }
          #expect(status == 400)
          try cluster.start(1)
        }
        let address = try await cluster.ctl("address", "add", "10.0.0.5", "--failback", "30")
        #expect(address.errors.contains("30s or 30ms"), "\(address.errors)")
      }
    }
  }
}
