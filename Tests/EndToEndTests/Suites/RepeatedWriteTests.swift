import ClientProtocol
import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Duplicate writes and stale lock holders")
  struct RepeatedWriteTests {
    /// Sends an increment with the idempotency key `name` to each node in turn until one succeeds.
    private static func add(
      _ name: String, to cluster: Cluster, from first: Int
    ) async throws -> String {
      var id = first
      return try await eventually("\(name) is answered") {
        defer { id = id % cluster.count + 1 }
        let request = """
          POST /v1/kv/sum/add HTTP/1.1\r\nHost: localhost\r\nIdempotency-Key: \(name)\r\n\
          Content-Length: 0\r\n\r\n
          """
        guard let connection = try? RawConnection(cluster.endpoint(id), timeout: 2),
          (try? connection.send(request)) != nil, let reply = try? connection.reply(),
          reply.status == 200
        else { return nil }
        return reply.text
      }
    }

    @Test("each write is sent twice, to different nodes, through five failovers: each is done once")
    func twice() async throws {
      try await Cluster.use { cluster in
        for number in 1...50 {
          let name = "write-\(number)"
          async let first = Self.add(name, to: cluster, from: number % 3 + 1)
          if number % 10 == 0 {
            let leader = try await cluster.leader()
            try cluster.kill(leader)
            try cluster.start(leader)
          }
          let second = try await Self.add(name, to: cluster, from: (number + 1) % 3 + 1)
          #expect(try await first == second)
        }
        #expect(try await cluster.client.get("sum")?.valueText == "50")
      }
    }

    @Test("a counter guarded by a lock stays correct although its holders are frozen repeatedly")
    func frozenHolders() async throws {
      let path = #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
      try await Cluster.use { cluster in
        let run = try await cluster.run(
          "/usr/bin/env",
          [
            "python3", "/\(path)/scripts/trials/frozen_holders.py", "--rounds", "3", "--cluster",
            "\(cluster.endpoint(1))",
          ])
        #expect(run.code == 0, "\(run.output)\(run.errors)")
      }
    }
  }
}
