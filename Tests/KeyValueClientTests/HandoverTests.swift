import Glibc
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

@Suite("Requests during a planned handover", .serialized, .realTime)
struct HandoverTests {
  @Test("a redirected lock wait is repeated at the same endpoint, with its key and the time left")
  func lock() async throws {
    let vip = try await ScriptedServer.start { number, _ in
      // The time left is sent in whole milliseconds, so some must pass for the retry to differ.
      usleep(5000)
      return .error(
        number == 0 ? 307 : 409, number == 0 ? "stopping" : "locked", outcome: "not_applied")
    }
    let other = try await ScriptedServer.start { _, _ in .hang }
    let error = await #expect(throws: ClientError.self) {
      _ = try await KeyValueClient.of([vip, other]).lock("a", LockRequest(wait: .seconds(1)))
    }
    #expect(error?.code == .locked && other.requests.isEmpty)
    let lines = vip.requests.map { $0.text.split(separator: "\r\n") }
    try #require(lines.count == 2)
    #expect(Set(lines.flatMap { $0 }.filter { $0.hasPrefix("Idempotency-Key") }).count == 1)
    #expect(lines[0].last != lines[1].last)
  }

  @Test("an accepted transfer is not repeated, and is not reported as done without a new leader")
  func transfer() async throws {
    let vip = try await ScriptedServer.start { number, _ in
      number == 0
        ? .reply(202, #"{"term":7}"#, headers: [])
        : .error(503, "no_quorum", outcome: "not_applied")
    }
    let client = KeyValueClient.of([vip])
    let transfer = Task { try await client.transferLeadership(to: nil) }
    for _ in 0..<1000 where vip.requests.count < 2 { try await Task.sleep(for: .milliseconds(10)) }
    transfer.cancel()
    let error = await #expect(throws: ClientError.self) { try await transfer.value }
    #expect(error?.code == .transferFailed && error?.outcome == .unknown)
    #expect(vip.requests.count { $0.line.hasPrefix("POST") } == 1)
  }

  @Test("an accepted transfer is not reported as done if the former leader wins the next term")
  func reelectedLeader() async throws {
    let vip = try await ScriptedServer.start { number, _ in
      number == 0
        ? .reply(202, #"{"term":7}"#, headers: ["X-Node: 1"])
        : .ok(
          #"{"newest_level":7,"#
            + (number < 3 ? #""term":8,"leader":1}"# : #""term":9,"leader":2}"#))
    }
    #expect(try await KeyValueClient.of([vip]).transferLeadership(to: nil) == NodeID(2))
  }
}
