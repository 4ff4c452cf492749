import KeyValueClient
import TestTraits
import Testing

@Suite("Forcing a pin", .realTime)
struct ForcedPinTests {
  @Test(
    "a node that cannot verify the user is not asked again", arguments: ["no_quorum", "starting"])
  func unverified(code: String) async throws {
    let node = try await ScriptedServer.start { _, _ in .error(503, code, outcome: "not_applied") }
    let error = await #expect(throws: ClientError.self) {
      try await KeyValueClient.of([node]).forcePinServiceAddress("db")
    }
    #expect(error?.code.rawValue == code && node.requests.count == 1)
    try await node.stop()
  }
}
