import Glibc
import NIOCore
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("Probing whether a node is running", .serialized, .realTime)
struct LivenessTests {
  private func probe(_ endpoint: Endpoint, peer: Endpoint? = nil) async -> LivenessProbeResult {
    let configuration = ClientConfiguration(endpoints: [endpoint], deadline: .milliseconds(500))
    return await KeyValueClient(configuration).probe(endpoint, peer: peer)
  }

  @Test("a node that requires TLS is running, and its cluster is unknown")
  func requiresTLS() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .rejection(400, "bad_request", "this port speaks TLS, not plain HTTP: use https://")
    }
    let result = await probe(server.endpoint)
    #expect(!result.isAbsent && result.description.contains("requires TLS"), "\(result)")
  }

  @Test("a Quoin node is told from other programs")
  func detection() async throws {
    let node = ["X-Node: 1"]
    let tls = #"{"error":{"code":"bad_request","message":"this port speaks TLS"}}"#
    let cases: [(ScriptedServer.Action, KeyValueClient.DetectedNode?)] = [
      (.reply(400, tls, headers: node), .tlsRequired),
      (.error(404, "not_found", outcome: "not_applied", headers: node), .plaintext),
      (.error(404, "not_found", outcome: "not_applied"), nil),
      (.reply(200, "{}", headers: node), nil), (.reply(404, "no such page", headers: node), nil),
      (.raw("SSH-2.0-OpenSSH\r\n"), nil), (.rawThenReset(""), nil),
    ]
    for (action, expected) in cases {
      let server = try await ScriptedServer.start { _, _ in action }
      let client = KeyValueClient(ClientConfiguration(endpoints: [server.endpoint]))
      #expect(await client.detectNode(at: server.endpoint) == expected, "\(action)")
      try await server.stop()
    }
  }

  private func kind(_ liveness: LivenessProbeResult) -> String {
    switch liveness {
    case .node: "node"
    case .alive: "alive"
    case .absent: "absent"
    case .unknown: "unknown"
    }
  }

  @Test(
    "whatever follows an accepted connection means alive",
    arguments: [
      ScriptedServer.Action.error(401, "unauthenticated", outcome: "not_applied"), .ok("{}"),
      .reply(502, "", headers: []), .raw("SSH-2.0-OpenSSH\r\n"), .rawThenReset(""), .hang,
    ], [false, true])
  func alive(action: ScriptedServer.Action, usesTLS: Bool) async throws {
    let server = try await ScriptedServer.start { _, _ in action }
    var endpoint = server.endpoint
    endpoint.isSecure = usesTLS
    let liveness = await probe(endpoint)
    #expect(kind(liveness) == "alive", "\(liveness)")
    try await server.stop()
  }

  @Test("a refused connection means absent, unless the peer port accepts one")
  func refused() async throws {
    let peer = try await ScriptedServer.start { _, _ in .hang }
    let client = try await ScriptedServer.start { _, _ in .hang }
    try await client.stop()
    #expect(kind(await probe(client.endpoint, peer: peer.endpoint)) == "alive")
    try await peer.stop()
    let liveness = await probe(client.endpoint, peer: peer.endpoint)
    #expect("\(liveness)" == "does not respond (Connection refused)")
  }

  @Test("a failure on this machine is not absence")
  func localFailure() async throws {
    for code in [EMFILE, ENFILE, ENOBUFS, ENOMEM, EADDRNOTAVAIL, EPERM, EACCES] {
      #expect(
        kind(LivenessProbeResult(dialError: IOError(errnoCode: code, reason: ""))) == "unknown")
    }
    for code in [ETIMEDOUT, EHOSTUNREACH, ENETUNREACH] {
      #expect(
        kind(LivenessProbeResult(dialError: IOError(errnoCode: code, reason: ""))) == "absent")
    }
    #expect(
      kind(LivenessProbeResult(dialError: ChannelError.connectTimeout(.seconds(1)))) == "absent")

    let server = try await ScriptedServer.start { _, _ in .hang }
    var endpoint = server.endpoint
    endpoint.isSecure = true
    var configuration = ClientConfiguration(endpoints: [endpoint])
    configuration.encryption.authority = "not a certificate"
    #expect(kind(await KeyValueClient(configuration).probe(endpoint)) == "unknown")
    try await server.stop()
  }
}
