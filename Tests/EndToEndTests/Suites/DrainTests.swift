import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Draining a node")
  struct DrainTests {
    @Test("only a member can be drained")
    func nonMember() async throws {
      try await Cluster.use { cluster in
        let connection = try RawConnection(cluster.endpoint(1))
        for (node, status) in [(9, 400), (2, 200)] {
          try connection.send(
            "POST /v1/cluster/members/\(node)/drain HTTP/1.1\r\nHost: localhost\r\n\r\n")
          #expect(try connection.reply()?.status == status)
        }
      }
    }
  }
}
