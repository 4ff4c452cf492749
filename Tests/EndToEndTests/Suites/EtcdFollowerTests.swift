import ClientProtocol
import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("etcd's API at a follower")
  struct EtcdFollowerTests {
    @Test("a client reads its own writes on the same node, even with a serializable read")
    func ownWrites() async throws {
      try await Cluster.use { cluster in
        for node in 1...3 {
          let connection = try RawConnection(cluster.endpoint(node))
          func post(_ call: String, _ body: String) throws -> String {
            try connection.send(
              "POST /v3/kv/\(call) HTTP/1.1\r\nHost: localhost\r\n"
                + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
            return try connection.reply()?.text ?? ""
          }
          for number in 100..<120 {
            let key = #""key":"\#(node)\#(number)""#
            _ = try post("put", "{\(key)}")
            #expect(try post("range", #"{\#(key),"serializable":true}"#).contains(key))
          }
        }
      }
    }

    @Test("etcdctl saves a snapshot that kvctl verifies and restores")
    func snapshot() async throws {
      try await Cluster.use { cluster in
        for key in 0..<3 {
          try await cluster.client.put([UInt8(97 + key)], IncompressibleData.megabyte[...])
        }
        let follower = cluster.endpoint(try await cluster.leader() % 3 + 1)
        let file = cluster.scratch.path + "/saved.db"
        let saved = try await cluster.run(
          "/usr/bin/env",
          ["etcdctl", "--endpoints", follower.description, "snapshot", "save", file])
        try #require(saved.code == 0, "\(saved.errors)")
        let verified = try await cluster.kvctl(["snapshot", "verify", file])
        #expect(verified.code == 0, "\(verified.errors)")
        try await Cluster.use(nodes: 1, starting: false) { restored in
          try await restored.restore(file)
          #expect(try await restored.client.get("c")?.value == IncompressibleData.megabyte[...])
        }
        // A file that starts with bbolt's magic number instead of a snapshot's two headers.
        let foreign = cluster.scratch.path + "/etcd.db"
        try TestDirectory.write(
          Array(repeating: 0, count: 16) + [0xed, 0xda, 0x0c, 0xed], to: foreign)
        let rejected = try await cluster.kvctl(["snapshot", "verify", foreign])
        #expect(rejected.code != 0 && rejected.errors.contains("kvctl import --from-etcd"))
      }
    }

    @Test("a transaction returns ranges beyond one page, each as its operation saw it")
    func largeTransaction() async throws {
      try await Cluster.use { cluster in
        let follower = try await cluster.leader() % 3 + 1
        let connection = try RawConnection(cluster.endpoint(follower), timeout: 60)
        for key in 0..<6 {
          let value = String(repeating: "x", count: 900_000)
          #expect(try connection.exchange(.put("p/\(key)", value))?.status == 200)
        }
        // The newest key under p/, before and after p/5 is deleted.
        let last =
          #"{"request_range":{"key":"cC8=","range_end":"cDA=","sort_target":"MOD","#
          + #""sort_order":"DESCEND","limit":1}}"#
        let body = #"{"success":[\#(last),{"request_delete_range":{"key":"cC81"}},\#(last)]}"#
        try connection.send(
          "POST /v3/kv/txn HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
        let tokens = try connection.readText { _ in false }.utf8.split(separator: 0x22)
        let keys = tokens.filter { $0.starts(with: "cC8".utf8) }
        #expect(keys.map { String(decoding: $0, as: UTF8.self) } == ["cC81", "cC80"])
      }
    }
  }
}
