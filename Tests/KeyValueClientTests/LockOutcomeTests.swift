import ClientProtocol
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("The outcome of a failed lock request", .serialized, .realTime)
struct LockOutcomeTests {
  @Test(
    "a lost response leaves the outcome unknown, unless a retry learns that it was not granted",
    arguments: [
      (503, "no_quorum", true, ClientError.Outcome.unknown), (409, "locked", true, .notApplied),
      (409, "locked", false, .unknown),
    ])
  func lostResponse(status: Int, code: String, hasKey: Bool, expected: ClientError.Outcome)
    async throws
  {
    let server = try await ScriptedServer.start { number, _ in
      number == 0
        ? .rawThenReset("") : .error(status, code, outcome: "not_applied", retryable: false)
    }
    let client = KeyValueClient.of([server])
    if !hasKey { client.idempotencyKeys.recordRejection(at: .now) }
    let error = await failure { () throws(ClientError) in
      try await client.lock("a", LockRequest(wait: .seconds(2)))
    }
    #expect(error?.code.rawValue == code)
    #expect(error?.outcome == expected)
  }

  @Test("a retry cannot learn the result of an attempt whose key was rejected")
  func rejectedKey() async throws {
    let server = try await ScriptedServer.start { number, request in
      guard request.idempotencyKey == nil else {
        return .rejection(429, "overloaded", "no room for another Idempotency-Key")
      }
      return number == 1
        ? .rawThenReset("") : .error(409, "locked", outcome: "not_applied", retryable: true)
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).lock("a", LockRequest(wait: .seconds(2)))
    }
    #expect(error?.code == .locked && error?.outcome == .unknown)
  }

  @Test("a retry cannot learn the result of an attempt whose key the cluster may have forgotten")
  func forgottenKey() async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0
        ? .rawThenReset("") : .error(409, "locked", outcome: "not_applied", retryable: true)
    }
    var configuration = KeyValueClient.of([server]).configuration
    configuration.idempotencyKeyLifetime = .zero
    let error = await failure { [configuration] () throws(ClientError) in
      try await KeyValueClient(configuration).lock("a", LockRequest(wait: .seconds(2)))
    }
    #expect(error?.code == .locked && error?.outcome == .unknown)
  }

  @Test("a rejection of the only attempt is not applied")
  func rejection() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(503, "no_quorum", outcome: "not_applied", retryable: false)
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).lock("a")
    }
    #expect(error?.outcome == .notApplied)
  }

  @Test("a granted lock whose first renewal fails may still be held")
  func failedRenewal() async throws {
    let server = try await ScriptedServer.start { number, _ in
      guard number == 0 else {
        return .error(503, "no_quorum", outcome: "not_applied", retryable: false)
      }
      return .ok(#"{"token":7,"lease":8}"#)
    }
    let error = await failure { () throws(ClientError) in
      // Any grant takes more than a quarter of this TTL, so it is renewed before it is returned.
      try await KeyValueClient.of([server]).lock("a", LockRequest(timeToLive: .microseconds(1)))
    }
    #expect(error?.code == .noQuorum)
    #expect(error?.outcome == .unknown)
  }
}
