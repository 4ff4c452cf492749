import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("etcd's API at a follower")
  struct EtcdFollowerTests {
    @Test("who has written at a node finds it there at once, also by a serializable read")
    func ownWrites() async throws {
      try await Cluster.use { cluster in
        for node in 1...3 {
          let connection = try RawConnection(cluster.endpoint(node))
          func ask(_ call: String, _ body: String) throws -> String {
            try connection.send(
              "POST /v3/kv/\(call) HTTP/1.1\r\nHost: localhost\r\n"
                + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
            return try connection.reply()?.text ?? ""
          }
          for number in 100..<120 {
            let key = #""key":"\#(node)\#(number)""#
            _ = try ask("put", "{\(key)}")
            #expect(try ask("range", #"{\#(key),"serializable":true}"#).contains(key))
          }
        }
      }
    }
  }
}
