import BinaryCodec
import ClientProtocol
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("Endpoint selection", .serialized, .realTime)
struct RoutingTests {
  @Test("the first endpoint is asked first")
  func first() async throws {
    let servers = try await [
      ScriptedServer.start { _, _ in .ok(ClientFixtures.found) },
      ScriptedServer.start { _, _ in .ok(ClientFixtures.found) },
    ]
    _ = try await KeyValueClient.of(servers).get(ClientFixtures.key)
    #expect(servers.map(\.requests.count) == [1, 0])
  }

  @Test("a refused connection moves on to the next endpoint")
  func refused() async throws {
    let stopped = try await ScriptedServer.start { _, _ in .hang }
    try await stopped.stop()
    let server = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    _ = try await KeyValueClient.of([stopped, server]).put(ClientFixtures.key, ClientFixtures.value)
    #expect(server.requests.count == 1)
  }

  @Test("a node's report of no quorum is the error, although the last endpoint is down")
  func noQuorumBeforeRejection() async throws {
    let stopped = try await ScriptedServer.start { _, _ in .hang }
    try await stopped.stop()
    let server = try await ScriptedServer.start { _, _ in
      .error(503, "no_quorum", outcome: "not_applied")
    }
    // The endpoint list is too long to wrap around, so the last attempt is a refused connection.
    let client = KeyValueClient(
      ClientConfiguration(
        endpoints: [server.endpoint] + Array(repeating: stopped.endpoint, count: 1000),
        deadline: .seconds(2),
        backoff: Backoff(first: .milliseconds(50), maximum: .milliseconds(50))))
    let error = await failure { () throws(ClientError) in
      try await client.put(ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.code == .noQuorum && error?.outcome == .notApplied)
  }

  @Test("a leader hint is followed before the list")
  func hint() async throws {
    let leader = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let bystander = try await ScriptedServer.start { _, _ in .hang }
    let follower = try await ScriptedServer.start { _, _ in
      .error(421, "not_leader", outcome: "not_applied", leader: leader.endpoint)
    }
    let client = KeyValueClient.of([follower, bystander, leader])
    _ = try await client.put(ClientFixtures.key, ClientFixtures.value)
    _ = try await client.put(ClientFixtures.key, ClientFixtures.value)
    #expect(bystander.requests.isEmpty)
    #expect(leader.requests.count == 2)
    // The second put went straight to the leader.
    #expect(follower.requests.count == 1)
  }

  @Test("a leader on 127.0.0.1 of another machine is not looked for on this one")
  func foreignLoopback() async throws {
    let otherCluster = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let forwarded = try await ScriptedServer.start { number, _ in
      number == 0
        ? .error(503, "stopping", outcome: "not_applied", leader: otherCluster.endpoint)
        : .ok(#"{"revision":8}"#)
    }
    let response = try await KeyValueClient.of([forwarded]).put(
      ClientFixtures.key, ClientFixtures.value)
    #expect(response.revision == Revision(8))
    #expect(otherCluster.requests.isEmpty)
  }

  @Test("two nodes that point at each other do not keep a request from the third")
  func hintLoop() async throws {
    let hints = LeaderHints()
    let one = try await ScriptedServer.start { _, _ in hints.rejection(of: 0) }
    let two = try await ScriptedServer.start { _, _ in hints.rejection(of: 1) }
    let three = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    hints.set([two.endpoint, one.endpoint])
    let response = try await KeyValueClient.of([one, two, three]).put(
      ClientFixtures.key, ClientFixtures.value)
    #expect(response.revision == Revision(7))
  }

  @Test("a node at its connection limit is skipped")
  func connectionLimit() async throws {
    let full = try await ScriptedServer.start { _, _ in
      .error(503, "overloaded", outcome: "not_applied")
    }
    let other = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    _ = try await KeyValueClient.of([full, other]).put(ClientFixtures.key, ClientFixtures.value)
    #expect(full.requests.count == 1 && other.requests.count == 1)
  }

  @Test("a 404 from a proxy is not treated as a missing key")
  func foreignNotFound() async throws {
    let proxy = try await ScriptedServer.start { _, _ in
      .reply(404, "<html>no backend</html>", headers: [])
    }
    let node = try await ScriptedServer.start { _, _ in .ok(ClientFixtures.found) }
    #expect(
      try await KeyValueClient.of([proxy, node]).get(ClientFixtures.key)?.value
        == ClientFixtures.value)
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([proxy], deadline: .seconds(1)).get(ClientFixtures.key)
    }
    #expect(error?.code == .internalError && error?.outcome == .notApplied)
  }

  @Test("nothing more is sent for an operation that is cancelled while it waits")
  func cancelled() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(503, "no_quorum", outcome: "not_applied")
    }
    let client = KeyValueClient(
      ClientConfiguration(
        endpoints: [server.endpoint], deadline: .seconds(60),
        backoff: Backoff(first: .seconds(20), maximum: .seconds(20))))
    let put = Task { try await client.put(ClientFixtures.key, ClientFixtures.value) }
    while server.requests.isEmpty { try await Task.sleep(for: .milliseconds(5)) }
    try await Task.sleep(for: .milliseconds(200))
    put.cancel()
    let result = await put.result
    #expect(throws: ClientError.self) { try result.get() }
    #expect(server.requests.count == 1)
  }

  @Test("a read goes on to the next endpoint when one hangs")
  func hang() async throws {
    let dead = try await ScriptedServer.start { _, _ in .hang }
    let alive = try await ScriptedServer.start { _, _ in .ok(ClientFixtures.found) }
    let item = try await KeyValueClient.of([dead, alive], replyTimeout: .milliseconds(200)).get(
      ClientFixtures.key)
    #expect(item?.value == ClientFixtures.value)
  }

  @Test("a put without a key that hangs is unknown, and is not sent to another node")
  func hangingPut() async throws {
    let dead = try await ScriptedServer.rejectingKeys(then: .hang)
    let alive = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([dead, alive], replyTimeout: .milliseconds(50)).put(
        ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.code == .timeout)
    #expect(error?.outcome == .unknown)
    #expect(alive.writeCount == 0)
  }

  @Test("a password change waits for its reply until the deadline")
  func slowPasswordChange() async throws {
    let slow = try await ScriptedServer.start { _, _ in .hang }
    let client = KeyValueClient.of([slow], deadline: .seconds(1), replyTimeout: .milliseconds(50))
    let start = ContinuousClock.now
    let error = await failure { () throws(ClientError) in
      try await client.setPassword("secret", ofUser: "ann")
    }
    #expect(error?.code == .timeout && ContinuousClock.now - start > .milliseconds(900))
  }

  @Test("an operation that is refused for ever ends at its deadline", .timeLimit(.minutes(1)))
  func deadline() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(503, "no_quorum", outcome: "not_applied")
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server], deadline: .milliseconds(200)).put(
        ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error != nil)
  }

  @Test("an overloaded server is retried after its Retry-After delay")
  func retryAfter() async throws {
    let overloaded = try await ScriptedServer.start { number, _ in
      number == 0
        ? .error(429, "overloaded", outcome: "not_applied", headers: ["Retry-After: 1"])
        : .ok(#"{"revision":7}"#)
    }
    let other = try await ScriptedServer.start { _, _ in .hang }
    let start = ContinuousClock.now
    _ = try await KeyValueClient.of([overloaded, other]).put(
      ClientFixtures.key, ClientFixtures.value)
    #expect(ContinuousClock.now - start >= .seconds(1))
    #expect(overloaded.requests.count == 2)
    #expect(other.requests.isEmpty)
  }

  @Test("a Retry-After beyond the deadline fails the operation immediately")
  func lateRetryAfter() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(429, "overloaded", outcome: "not_applied", headers: ["Retry-After: 60"])
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).put(ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.code == .overloaded)
    #expect(server.requests.count == 1)
  }
}
