import KeyValueClient
import TestTraits
import Testing

@Suite("Editing a service address", .serialized, .realTime)
struct ServiceAddressUpdateTests {
  private static let conflict = ScriptedServer.Action.error(
    412, "compare_failed", outcome: "not_applied", retryable: false)

  private static func list(_ status: String, fields: String = "") -> ScriptedServer.Action {
    .ok(
      """
      {"addresses":[{"address":"10.0.0.5",\(status),"definition":{"address":"10.0.0.5",\
      "name":"web","port":80,"backends":["10.0.1.1:80=3"]\(fields)}}]}
      """)
  }

  private func serve(_ script: ScriptedServer.Action...) async throws -> ScriptedServer {
    try await ScriptedServer.start { number, _ in number < script.count ? script[number] : .ok("{}")
    }
  }

  @Test("after a conflict, the edit is applied to the other writer's definition")
  func retry() async throws {
    let server = try await serve(
      Self.list(#""version":"7""#), Self.conflict,
      Self.list(#""version":"8""#, fields: #","hook":"h","newer":1"#))
    try await KeyValueClient.of([server]).updateServiceAddress("web") { $0.apart = "db" }
    for part in ["if_version=8", #""hook":"h","apart":"db""#, #""newer":1"#] {
      #expect(server.requests.last?.text.contains(part) == true)
    }
  }

  @Test("a write that conflicts with itself is not edited again, and a no-op is not sent")
  func applied() async throws {
    let after = Self.list(#""version":"8""#, fields: #","nodes":[1]"#)
    let server = try await serve(Self.list(#""version":"7""#), Self.conflict, after, after)
    let client = KeyValueClient.of([server])
    try await client.updateServiceAddress("web") { $0.nodes.append(NodeID(1)) }
    try await client.updateServiceAddress("web") { $0.policy = .spread }
    #expect(server.writeCount == 1)
  }

  @Test("an address that is being removed counts as absent")
  func removed() async throws {
    let list = Self.list(#""version":"0","removing":true"#)
    let server = try await serve(list, list)
    let client = KeyValueClient.of([server])
    let error = await #expect(throws: ClientError.self) {
      try await client.updateServiceAddress("10.0.0.5") { $0.apart = "db" }
    }
    #expect(error?.code == .notFound)
    let created = try await client.updateServiceAddress("10.0.0.5", creating: true) { _ in }
    #expect(created.name == nil && server.requests.last?.line.contains("if_version=0") == true)
  }

  @Test("an unknown state is not active, and an unknown count is not zero")
  func backends() async throws {
    let status = """
      "balancers":[{"port":80,"backends":[{"state":"up","weight":1,"connections":0},\
      {"state":"newer","weight":1,"connections":null}]}]
      """
    let server = try await serve(Self.list(status))
    let address = try await KeyValueClient.of([server]).serviceAddresses().address("web")
    let backends = address.balancers.flatMap(\.backends)
    #expect(backends.map(\.isActive) == [true, false] && backends.map(\.connections) == [0, nil])
  }
}
