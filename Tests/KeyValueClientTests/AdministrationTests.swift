import KeyValueClient
import TestTraits
import Testing

@Suite("Requests for users, roles, service addresses and lease TTLs", .serialized, .realTime)
struct AdministrationTests {
  private static let lost = ScriptedServer.Action.error(504, "timeout", outcome: "unknown")

  /// `METHOD path body` of each request.
  private func requests(of server: ScriptedServer) -> [String] {
    server.requests.map { request in
      let body = request.text.split(separator: "\r\n", omittingEmptySubsequences: false).last ?? ""
      return request.line.prefix { $0 != "?" } + (body.isEmpty ? "" : " \(body)")
    }
  }

  @Test("a name is one path segment, and a binary key is base64")
  func encoding() async throws {
    let server = try await ScriptedServer.start { _, _ in .ok(#"{"done":true}"#) }
    let client = KeyValueClient.of([server])
    try await client.removeUser("a/b %2F?")
    try await client.grantRole("r/\"", toUser: "a b")
    try await client.grantPermission(.write, on: .key([0xff] as Bytes), toRole: "r/1")
    try await client.revokePermission(on: .all, fromRole: "r")
    try await client.moveServiceAddress("fd00::1", to: NodeID(2))
    try await client.defineServiceAddress(
      ServiceAddressDefinition(
        "10.0.0.5", policy: .pool, nodes: [NodeID(2)], interval: .seconds(2), fall: 1))
    #expect(
      requests(of: server) == [
        "DELETE /v1/users/a%2Fb%20%252F%3F", #"POST /v1/users/a%20b/grant {"role":"r/\""}"#,
        #"POST /v1/roles/r%2F1/permit {"access":"write","key_b64":"/w=="}"#,
        #"POST /v1/roles/r/forbid {"prefix":""}"#, #"POST /v1/addresses/fd00%3A%3A1/move {"to":2}"#,
        #"POST /v1/addresses {"address":"10.0.0.5","policy":"pool","nodes":[2],"#
          + #""interval":"2s","fall":1}"#,
      ])
  }

  @Test("a change with an unknown outcome is resent only if the caller allows it")
  func unknownOutcome() async throws {
    let server = try await ScriptedServer.start { number, _ in number < 3 ? Self.lost : .ok("{}") }
    let client = KeyValueClient.of([server])
    let user = await #expect(throws: ClientError.self) { try await client.removeUser("ann") }
    let drain = await #expect(throws: ClientError.self) { try await client.drainMember(NodeID(1)) }
    #expect(user?.outcome == .unknown && drain?.outcome == .unknown && server.writeCount == 2)
    try await client.drainMember(NodeID(1), ifUnknown: .sendAgain)
    #expect(server.writeCount == 4)
  }

  @Test("a list is retried, and tolerates what a newer server adds")
  func serviceAddresses() async throws {
    let document = """
      {"addresses":[{"address":"10.0.0.5","name":"web","policy":"newer","holder":2,"since_ms":9,\
      "reason":"lost","moving":true,"may_fail":1,"nodes":[2,1],"interface":null,"newer":[{}],\
      "failback_ms":500,"history":[{"node":1,"reason":"free","from_ms":3,"until_ms":7}]}],\
      "nodes":[{"node":1,"drained":true,"heard_ms_ago":null,\
      "health":[{"address":"10.0.0.5","state":"failing","remark":"503"}]}]}
      """
    let server = try await ScriptedServer.start { number, _ in
      number == 0 ? Self.lost : .ok(document)
    }
    let list = try await KeyValueClient.of([server]).serviceAddresses()
    let (address, node) = (try #require(list.addresses.first), try #require(list.nodes.first))
    #expect(address.policy == nil && address.reason == .lost && address.isMoving)
    #expect(address.holder == NodeID(2) && address.since == LogTime(milliseconds: 9))
    #expect(address.nodes == [NodeID(2), NodeID(1)] && address.failback == .milliseconds(500))
    #expect(address.history.map(\.until) == [LogTime(milliseconds: 7)])
    #expect(node.isDrained && node.sinceLastReport == nil)
    #expect(node.health.map(\.state) == [.failing])
  }

  @Test("a lease's TTL is read without keys")
  func timeToLive() async throws {
    let server = try await ScriptedServer.start { _, request in
      guard request.line.hasPrefix("GET /v1/leases/7?") else {
        return .error(404, "lease_not_found", outcome: "not_applied", retryable: false)
      }
      return .ok(#"{"lease":7,"ttl_ms":5000,"left_ms":1200}"#)
    }
    let client = KeyValueClient.of([server])
    let lease = try await client.leaseTimeToLive(LeaseID(7))
    #expect(lease == LeaseView(id: LeaseID(7), timeToLive: 5000, left: 1200, keys: []))
    #expect(
      server.requestLines.map { $0.contains("?ttl_only&") } == [true])
    #expect(try await client.leaseTimeToLive(LeaseID(8)) == nil)
  }
}
