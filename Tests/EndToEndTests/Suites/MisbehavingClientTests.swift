import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Misbehaving clients")
  struct MisbehavingClientTests {
    @Test("slow, huge, garbled, pipelined, old and binary requests over real sockets")
    func unusualRequests() async throws {
      try await Cluster.use { cluster in
        let endpoint = cluster.endpoint(1)
        // This request's headers never end. It is checked below, after it has timed out.
        let slow = try RawConnection(endpoint, timeout: 40)
        try slow.send("GET /v1/kv/a HTTP/1.1\r\nHost: localhost\r\nX-Slow: ")
        try hugeHeader(endpoint)
        try garbage(endpoint)
        try pipelining(endpoint)
        try oldVersion(endpoint)
        try binary(endpoint)
        try truncated(endpoint)
        let isCutOff = try await eventually("the slow request is cut off") {
          try slow.reply().map { $0.status == 408 } ?? true
        }
        #expect(isCutOff)
        try await cluster.client.put("after", "all that")
        try await cluster.waitForConvergence()
      }
    }

    private func hugeHeader(_ endpoint: Endpoint) throws {
      let connection = try RawConnection(endpoint)
      let header = String(repeating: "h", count: 40 << 10)
      try connection.send("GET /livez HTTP/1.1\r\nHost: localhost\r\nX-Huge: \(header)\r\n\r\n")
      let reply = try #require(try connection.reply())
      #expect(reply.status == 431)
      #expect(reply.text.contains("\"not_applied\""))
    }

    private func garbage(_ endpoint: Endpoint) throws {
      let connection = try RawConnection(endpoint)
      try connection.send([0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x0d, 0x0a, 0x0d, 0x0a])
      #expect(try connection.reply()?.status == 400)
      #expect(try connection.isClosedByServer())
    }

    private func pipelining(_ endpoint: Endpoint) throws {
      let connection = try RawConnection(endpoint)
      let numbers = 1...200
      try connection.send(numbers.flatMap { RawConnection.Request.put("p\($0)", "\($0)").bytes })
      for _ in numbers { #expect(try connection.reply()?.status == 200) }
      // Writes take longer than the reads that follow them, but responses stay in request order.
      try connection.send(
        numbers.flatMap { number in
          RawConnection.Request.put("q\(number)", "x").bytes
            + RawConnection.Request.get("p\(number)").bytes
        })
      for number in numbers {
        #expect(try connection.reply()?.text.contains("revision") == true)
        #expect(try connection.reply()?.text == "\(number)")
      }
    }

    private func oldVersion(_ endpoint: Endpoint) throws {
      let connection = try RawConnection(endpoint)
      try connection.send("GET /livez HTTP/1.0\r\n\r\n")
      #expect(try connection.reply()?.status == 200)
      #expect(try connection.isClosedByServer())
    }

    private func binary(_ endpoint: Endpoint) throws {
      let connection = try RawConnection(endpoint)
      let value = (0..<4096).map { UInt8(truncatingIfNeeded: $0) }
      let head =
        "PUT /v1/kv/%00%ff%2F%25 HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4096\r\n\r\n"
      try connection.send(Array(head.utf8) + value)
      #expect(try connection.reply()?.status == 200)
      try connection.send("GET /v1/kv/%00%ff%2F%25?raw HTTP/1.1\r\nHost: localhost\r\n\r\n")
      #expect(try connection.reply()?.body == value)
      try connection.send("GET /v1/kv/%00%ff%2F%25 HTTP/1.1\r\nHost: localhost\r\n\r\n")
      #expect(try connection.reply()?.text.contains("\"key_b64\"") == true)
    }

    private func truncated(_ endpoint: Endpoint) throws {
      for cut in [1, 20, 60] {
        let whole = RawConnection.Request.put("half", "a value that does not arrive").bytes
        let connection = try RawConnection(endpoint)
        try connection.send(Array(whole.prefix(cut)))
      }
      let connection = try RawConnection(endpoint)
      #expect(try connection.exchange(.get("half"))?.status == 404)
    }
  }
}
