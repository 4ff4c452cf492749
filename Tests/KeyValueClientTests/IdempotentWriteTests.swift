import ClientProtocol
import TestTraits
import Testing

@testable import KeyValueClient

/// The response of a cluster whose key table is full.
private let keyRejections = [(429, "overloaded", "no room for another Idempotency-Key")]

/// Starts a server that accepts only writes without an idempotency key.
private func serverRejectingKeys(_ status: Int, _ code: String, _ message: String) async throws
  -> ScriptedServer
{
  try await ScriptedServer.start { _, request in
    guard request.idempotencyKey != nil else { return .ok(#"{"revision":7}"#) }
    return .rejection(status, code, message)
  }
}

extension ScriptedServer {
  /// A server that rejects the first write's idempotency key, so that the client sends it again
  /// without one.
  static func rejectingKeys(then action: Action) async throws -> ScriptedServer {
    try await start { number, _ in
      number == 0 ? .rejection(429, "overloaded", "no room for another Idempotency-Key") : action
    }
  }
}

extension ScriptedServer.Action {
  static func rejection(_ status: Int, _ code: String, _ message: String) -> Self {
    .reply(
      status,
      """
      {"error":{"code":"\(code)","message":"\(message)","outcome":"not_applied",\
      "retryable":false}}
      """, headers: [])
  }
}

extension ScriptedServer.ReceivedRequest {
  /// The value of the `Idempotency-Key` header.
  var idempotencyKey: Substring? {
    text.split(separator: "\r\n").first { $0.hasPrefix("Idempotency-Key: ") }?.dropFirst(17)
  }
}

@Suite("Exactly-once writes with idempotency keys", .serialized, .realTime)
struct IdempotentWriteTests {
  @Test("a write whose reply was lost is retried with the same key")
  func retriesWithSameKey() async throws {
    let server = try await ScriptedServer.start { _, _ in .rawThenReset("") }
    let other = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let response = try await KeyValueClient.of([server, other]).put(
      ClientFixtures.key, ClientFixtures.value)
    #expect(response.revision == Revision(7))
    let keys = (server.requests + other.requests).filter { $0.line.hasPrefix("PUT") }.map(
      \.idempotencyKey)
    #expect(keys.count == 2)
    #expect(keys[0] != nil)
    #expect(keys[0] == keys[1])
  }

  @Test(
    "after a key is rejected, this and later writes are sent without one",
    arguments: keyRejections)
  func refused(status: Int, code: String, message: String) async throws {
    let server = try await serverRejectingKeys(status, code, message)
    let client = KeyValueClient.of([server])
    try await client.put(ClientFixtures.key, ClientFixtures.value)
    try await client.put(ClientFixtures.key, ClientFixtures.value)
    #expect(server.requests.map { $0.idempotencyKey != nil } == [true, false, false])
  }

  @Test(
    "after a lost response, a write that may be resent drops a rejected key",
    arguments: keyRejections)
  func resendsWithoutKey(httpStatus: Int, code: String, message: String) async throws {
    let crashing = try await ScriptedServer.start { _, _ in .rawThenReset("") }
    let other = try await serverRejectingKeys(httpStatus, code, message)
    let response = try await KeyValueClient.of([crashing, other]).put(
      ClientFixtures.key, ClientFixtures.value, ifUnknown: .sendAgain)
    #expect(response.revision == Revision(7))
    #expect(crashing.writeCount == 1)
    #expect(other.requests.map { $0.idempotencyKey != nil } == [true, false])
  }

  @Test(
    "after a lost response, any other write is never sent without its key",
    arguments: keyRejections)
  func keepsKey(httpStatus: Int, code: String, message: String) async throws {
    let crashing = try await ScriptedServer.start { _, _ in .rawThenReset("") }
    let other = try await serverRejectingKeys(httpStatus, code, message)
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([crashing, other]).put(ClientFixtures.key, ClientFixtures.value)
    }
    #expect(error?.outcome == .unknown)
    #expect(other.requests.map { $0.idempotencyKey != nil } == [true])
  }

  @Test(
    "a write is not resent once the cluster may have forgotten its key, unless that is allowed",
    arguments: [UnknownOutcomePolicy.fail, .sendAgain])
  func forgottenKey(ifUnknown: UnknownOutcomePolicy) async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0 ? .rawThenReset("") : .ok(#"{"revision":7}"#)
    }
    var configuration = KeyValueClient.of([server]).configuration
    configuration.idempotencyKeyLifetime = .zero
    let error = await failure { [configuration] () throws(ClientError) in
      try await KeyValueClient(configuration).put(
        ClientFixtures.key, ClientFixtures.value, ifUnknown: ifUnknown)
    }
    #expect(error?.outcome == (ifUnknown == .fail ? .unknown : nil))
    #expect(server.writeCount == (ifUnknown == .fail ? 1 : 2))
  }

  @Test("deleting every key is one request", arguments: [false, true])
  func deletesAllOnce(all: Bool) async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(400, "bad_request", outcome: "not_applied", retryable: false)
    }
    _ = try? await KeyValueClient.of([server]).delete(.all, all: all)
    #expect(server.requests.count == 1)
    #expect(server.requests.allSatisfy { $0.line.hasPrefix("DELETE /v1/kv?start=%00&timeout_ms") })
  }

  @Test("each write has a unique idempotency key")
  func uniqueKeys() async throws {
    let server = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let client = KeyValueClient.of([server])
    for _ in 1...50 { try await client.put(ClientFixtures.key, ClientFixtures.value) }
    #expect(Set(server.requests.compactMap(\.idempotencyKey)).count == 50)
  }

  @Test("a client rate-limits its idempotency keys")
  func rateLimit() {
    let keys = IdempotencyKeyGenerator()
    let start = ContinuousClock.now
    let burst = (0..<5000).count { _ in keys.next(at: start) != nil }
    #expect(burst == Limits.idempotencyKeyBurst)
    let later = (0..<5000).count { _ in keys.next(at: start + .seconds(10)) != nil }
    #expect(later == 10 * Limits.idempotencyKeysPerSecond)
  }
}
