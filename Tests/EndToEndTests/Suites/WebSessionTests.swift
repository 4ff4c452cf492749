import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Web sessions")
  struct WebSessionTests {
    @Test("an application's prefix keeps its sessions from others, the audit log and usage reports")
    func ownPrefix() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let audit = cluster.scratch.path + "/audit"
        try await cluster.create()
        try cluster.start(1, ["--audit-file", audit])
        try await cluster.waitUntilServing()
        let tokens = try await cluster.addApplications(["shop", "blog"])
        let (shop, blog) = (tokens[0], tokens[1])
        let created = try cluster.http(
          "POST /v1/websessions?prefix=shop/", #"{"user":"ann"}"#, token: shop)
        let id = try #require(JSONFields(created.text)["id"], "\(created.text)")
        let session = "/v1/websessions/\(id)?prefix=shop/"
        for line in [
          "GET \(session)", "DELETE \(session)", "DELETE /v1/websessions?user=ann&prefix=shop/",
          "POST /v1/websessions?prefix=shop/", "GET /v1/kv?prefix=shop/websessions-of/",
        ] {
          #expect(try cluster.http(line, token: blog).status == 403, "\(line)")
        }
        let own = try cluster.http("DELETE /v1/websessions?user=ann&prefix=blog/", token: blog)
        #expect(JSONFields(own.text)["ended"] == "0")
        #expect(try cluster.http("PUT \(session)", #"{"value":"v"}"#, token: shop).status == 200)
        let usage = try cluster.http("GET /v1/usage?prefix=shop/websessions/", token: shop)
        #expect(usage.text.contains("shop/websessions/*/") && !usage.text.contains(id))

        #expect(try await cluster.stop(1) == .exit(0))
        let logs = TextFile.read(audit) + cluster.log(of: 1)
        #expect(logs.contains("shop/websessions-of/ann/*") && !logs.contains(id))
      }
    }
  }
}
