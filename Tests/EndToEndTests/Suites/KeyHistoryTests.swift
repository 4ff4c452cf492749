import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Key history")
  struct KeyHistoryTests {
    @Test("history and the audit log name who broke a value, also after a restart")
    func whoBrokeIt() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let audit = cluster.scratch.path + "/audit"
        try await cluster.create()
        try cluster.start(1, ["--audit-file", audit])
        try await cluster.waitUntilServing()
        let shop = try await cluster.addApplications(["shop", "blog"])[0]
        _ = try await cluster.ctl("put", "shop/config", #"{"pool":8}"#)
        _ = try await cluster.ctl("put", "blog/secret", "hidden")
        let put = try cluster.http("PUT /v1/kv/shop/config", #"{"pool":9,}"#, token: shop)
        let revision = try #require(JSONFields(put.text)["revision"])
        _ = try cluster.http("DELETE /v1/kv?prefix=shop/none/", token: shop)
        let own = try cluster.http("GET /v1/history", token: shop).text
        #expect(own.contains(#""partial":true"#) && own.contains("pool") && !own.contains("blog"))
        #expect(try cluster.http("GET /v1/history?prefix=blog/", token: shop).status == 403)
        try await cluster.client.removeUser("shop")

        #expect(try await cluster.stop(1) == .exit(0))
        let lines = TextFile.read(audit).split(separator: "\n")
        let written = lines.filter { $0.contains(#""revision":\#(revision),"#) }.first ?? ""
        #expect(written.contains(#""user":"shop","address":"127.0.0.1","asks":"put""#))
        #expect(lines.first { $0.contains("shop/none/") }?.contains("revision") == false)

        try cluster.start(1)
        try await cluster.waitUntilServing()
        let rows = try await cluster.ctl("history", "shop/").output.split(separator: "\n")
        try #require(rows.count == 3, "\(rows)")
        #expect(rows[1].contains("shop (removed)") && rows[1].contains("(invalid JSON)"))
        #expect(rows[2].contains("root") && !rows[2].contains("invalid"))
      }
    }
  }
}
