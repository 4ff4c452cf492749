import ClientProtocol
import TestTraits
import Testing

@testable import KeyValueClient

/// What a cluster of this level says of itself.
private func status(level: Int) -> ScriptedServer.Act { .ok(#"{"level":\#(level),"nodes":[]}"#) }

extension ScriptedServer.Seen {
  /// Of its `Idempotency-Key`.
  fileprivate var name: Substring? {
    text.split(separator: "\r\n").first { $0.hasPrefix("Idempotency-Key: ") }?.dropFirst(17)
  }
}

@Suite("Exactly once: writes have a name by which the cluster knows them", .serialized, .realTime)
struct NamedWriteTests {
  @Test("a write whose reply was lost is sent again under its name")
  func again() async throws {
    let server = try await ScriptedServer.start { _, seen in
      if seen.line.hasPrefix("GET") { return status(level: 2) }
      return .rawThenReset("")
    }
    let other = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let answer = try await KeyValueClient.of([server, other]).put(Sample.key, Sample.value)
    #expect(answer.revision == Revision(7))
    let names = (server.seen + other.seen).filter { $0.line.hasPrefix("PUT") }.map(\.name)
    #expect(names.count == 2)
    #expect(names[0] != nil)
    #expect(names[0] == names[1])
  }

  @Test("where nodes do not heed names yet, it is sent once")
  func older() async throws {
    let server = try await ScriptedServer.start { _, seen in
      seen.line.hasPrefix("GET") ? status(level: 1) : .rawThenReset("")
    }
    let error = await failure { () throws(ClientError) in
      try await KeyValueClient.of([server]).put(Sample.key, Sample.value)
    }
    #expect(error?.outcome == .unknown)
    #expect(server.writes == 1)
  }

  @Test(
    "a write that is refused because of its name goes without, and so do the next ones",
    arguments: [
      (500, "internal_error", "a node of another version refused the command"),
      (429, "overloaded", "no room for another Idempotency-Key"),
    ])
  func refused(status: Int, code: String, message: String) async throws {
    let server = try await ScriptedServer.start { _, seen in
      guard seen.name != nil else { return .ok(#"{"revision":7}"#) }
      return .reply(
        status,
        """
        {"error":{"code":"\(code)","message":"\(message)","outcome":"not_applied",\
        "retryable":false}}
        """, headers: [])
    }
    let client = KeyValueClient.of([server])
    try await client.put(Sample.key, Sample.value)
    try await client.put(Sample.key, Sample.value)
    #expect(server.seen.map { $0.name != nil } == [true, false, false])
  }

  @Test("each write has a name of its own")
  func different() async throws {
    let server = try await ScriptedServer.start { _, _ in .ok(#"{"revision":7}"#) }
    let client = KeyValueClient.of([server])
    for _ in 1...50 { try await client.put(Sample.key, Sample.value) }
    #expect(Set(server.seen.compactMap(\.name)).count == 50)
  }

  @Test("one client does not fill the cluster's memory of names")
  func share() {
    let names = OperationNames()
    let start = ContinuousClock.now
    let atOnce = (0..<5000).count { _ in names.next(at: start) != nil }
    #expect(atOnce == Limits.namesAtOnce)
    let later = (0..<5000).count { _ in names.next(at: start + .seconds(10)) != nil }
    #expect(later == 10 * Limits.namesPerSecond)
  }
}
