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
