import BinaryCodec
import ClientProtocol
import NIOCore
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("Retries: what is sent again, and what never is", .serialized, .realTime)
struct RetryTests {
  @Test("pitfall 60: a put without a key whose reply was lost is unknown, and sent once")
  func lostReply() async throws {
    let server = try await ScriptedServer.rejectingKeys(then: .rawThenReset(""))
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).put(ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.outcome == .unknown)
    #expect(error?.code == .connectionLost)
    #expect(server.writeCount == 2)
  }

  @Test("pitfall 60: a transaction without a key whose reply is cut off is sent once")
  func lostTransactionReply() async throws {
    let server = try await ScriptedServer.rejectingKeys(
      then: .rawThenReset("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{\"succee"))
    let transaction = Transaction(
      compare: [], success: [.put(Put(key: ClientFixtures.key, value: ClientFixtures.value))],
      failure: [])
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).transact(transaction)
    }
    #expect(error?.outcome == .unknown)
    #expect(server.writeCount == 2)
  }

  @Test("a put that its caller made idempotent is sent again after a lost reply")
  func idempotentPut() async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0 ? .rawThenReset("HTTP/1.1 200 OK\r\n") : .ok(#"{"revision":7}"#)
    }
    let response = try await KeyValueClient.of([server]).put(
      ClientFixtures.key, ClientFixtures.value, ifUnknown: .sendAgain)
    #expect(response.revision == Revision(7))
    #expect(server.requests.count == 2)
  }

  @Test("an idempotent put is retried when the server reports an unknown outcome")
  func serverReportsUnknown() async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0
        ? .error(502, "connection_lost", outcome: "unknown", retryable: false)
        : .ok(#"{"revision":7}"#)
    }
    let response = try await KeyValueClient.of([server]).put(
      ClientFixtures.key, ClientFixtures.value, ifUnknown: .sendAgain)
    #expect(response.revision == Revision(7))
  }

  @Test("a put that was answered not_applied is sent again")
  func notApplied() async throws {
    let server = try await ScriptedServer.start { number, _ in
      number < 3 ? .error(503, "no_quorum", outcome: "not_applied") : .ok(#"{"revision":7}"#)
    }
    #expect(
      try await KeyValueClient.of([server]).put(ClientFixtures.key, ClientFixtures.value).revision
        == Revision(7))
    #expect(server.requests.count == 4)
  }

  @Test(
    "no retry starts so late that a held write's rejection could miss the deadline",
    arguments: [0, 2])
  func heldUntilTimeout(stoppedNodes: Int) async throws {
    var stopped: [ScriptedServer] = []
    for _ in 0..<stoppedNodes { stopped.append(try await .start { _, _ in .hang }) }
    let server = try await ScriptedServer.start { _, request in
      let timeout = request.line.split(separator: "timeout_ms=").last.flatMap { Int64($0) }
      return .delayed(.milliseconds(timeout ?? 0), .error(503, "no_quorum", outcome: "not_applied"))
    }
    for node in stopped { try await node.stop() }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server] + stopped, deadline: .seconds(5))
        .put(ClientFixtures.key, ClientFixtures.value)
    }
    // The attempts leave 2 s, 800 ms and 320 ms.
    #expect(error?.outcome == .notApplied && server.requests.count <= 3)
  }

  @Test("a refusal that is not retryable is final")
  func final() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(413, "too_large", outcome: "not_applied", retryable: false)
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).put(ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.code == .tooLarge)
    #expect(error?.outcome == .notApplied)
    #expect(server.requests.count == 1)
  }

  @Test("once an attempt was unknown, a later refusal does not make the write not applied")
  func unknownSticks() async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0
        ? .rawThenReset("")
        : .error(413, "too_large", outcome: "not_applied", retryable: false)
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).put(
        ClientFixtures.key, ClientFixtures.value, ifUnknown: .sendAgain)
    }
    #expect(error?.code == .tooLarge)
    #expect(error?.outcome == .unknown)
  }

  @Test(
    "a read is retried after every kind of broken reply",
    arguments: [
      ScriptedServer.Action.rawThenReset(""),
      .rawThenReset("HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n{"),
      .raw("SSH-2.0-OpenSSH_9.2\r\n\r\n"),
      .raw("HTTP/1.1 200 OK\r\nContent-Length: zwölf\r\n\r\n"),
      .ok(#"{"key":"k","val"#),
      .ok("<html>hello</html>"),
      .ok(""),
      .ok(#"{"value":"without a key"}"#),
      .reply(500, "oops", headers: []),
      .reply(302, "", headers: ["Location: http://example.org/"]),
      .error(500, "internal_error", outcome: "unknown"),
      .error(504, "timeout", outcome: "unknown"),
    ])
  func brokenRead(action: ScriptedServer.Action) async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0 ? action : .ok(ClientFixtures.found)
    }
    let item = try await KeyValueClient.of([server]).get(ClientFixtures.key)
    #expect(item?.value == ClientFixtures.value)
    #expect(server.requests.count == 2)
  }

  @Test("a put without a key whose reply is unreadable is unknown, and sent once")
  func unreadableSuccess() async throws {
    let server = try await ScriptedServer.rejectingKeys(then: .ok(#"{"revi"#))
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).put(ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.outcome == .unknown)
    #expect(server.writeCount == 2)
  }

  @Test("a reply above the limit is cut off, not collected")
  func hugeReply() async throws {
    let server = try await ScriptedServer.start { _, _ in .huge(bytes: Limits.replyBytes + 1 << 20)
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).get(ClientFixtures.key)
    }
    #expect(error?.code == .tooLarge)
    #expect(server.requests.count == 1)
  }
}
