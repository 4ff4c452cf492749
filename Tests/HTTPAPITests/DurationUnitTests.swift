import ClientProtocol
import KeyValueStore
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("Durations without a unit")
struct DurationUnitTests {
  /// Every place that takes a duration. N stands for it.
  private static let requests = [
    ("PUT /v1/kv/a?ttl=N", "x"), ("GET /v1/kv/a?wait=N", ""),
    ("POST /v1/leases", #"{"ttl":"N"}"#), ("POST /v1/websessions", #"{"ttl":"N"}"#),
    ("POST /v1/locks/a", #"{"ttl":"N"}"#), ("POST /v1/locks/a", #"{"ttl":"9s","wait":"N"}"#),
    ("POST /v1/elections/a", #"{"ttl":"N"}"#),
    ("POST /v1/elections/a", #"{"wait":"N","ttl_ms":9000}"#),
    ("POST /v1/addresses", #"{"address":"10.0.0.5","nodes":[1],"failback":"N"}"#),
    (
      "POST /v1/addresses",
      #"{"address":"10.0.0.5","balancers":[{"port":80,"backends":["10.0.1.1:80"],"#
        + #""backend_check_interval":"N"}]}"#
    ),
  ]

  /// Returns the connection, and the response unless the request has reached the node.
  private func send(_ line: String, _ body: String, level: UInt8, to node: FakeNode = FakeNode())
    throws -> (http: EmbeddedHTTPConnection, response: ParsedResponse?)
  {
    let http = try EmbeddedHTTPConnection(node)
    http.server.group.level = FeatureLevel(level)
    let words = line.split(separator: " ").map(String.init)
    try http.request(words[0], words[1], body: Array(body.utf8))
    let response = try http.responses().first
    #expect((response == nil) == (node.pendingCalls.count + node.subscriptions.count > 0))
    return (http, response)
  }

  @Test(
    "level 7 rejects one and names both readings; level 6 notes the sender", arguments: requests)
  func bare(line: String, body: String) throws {
    var bodies = [body.replacing("N", with: "3600")]
    if !line.contains("addresses") { bodies.append(body.replacing(#""N""#, with: "3600")) }
    for body in bodies {
      let line = line.replacing("=N", with: "=3600")
      let rejected = try #require(try send(line, body, level: 7).response)
      #expect(rejected.status == 400 && rejected.text.contains("3600s or 3600ms"))
      let accepted = try send(line, body, level: 6)
      #expect(
        accepted.response?.text == nil && accepted.http.node.unitlessDurationClients.count == 1)
    }
  }

  @Test("a unit is accepted, and holds up no upgrade", arguments: requests, [6, 7] as [UInt8])
  func withUnit(request: (line: String, body: String), level: UInt8) throws {
    let (http, response) = try send(
      request.line.replacing("=N", with: "=3600ms"), request.body.replacing("N", with: "3600ms"),
      level: level)
    #expect(response?.text == nil && http.node.unitlessDurationClients.isEmpty)
  }

  @Test(
    "ttl_ms is in milliseconds, and zero needs no unit",
    arguments: [
      ("PUT /v1/kv/a?ttl_ms=3600", "x"), ("POST /v1/leases", #"{"ttl_ms":3600}"#),
      ("POST /v1/locks/a", #"{"ttl_ms":3600,"wait":0}"#),
    ])
  func milliseconds(line: String, body: String) throws {
    let http = try send(line, body, level: 7).http
    var backend = StoreBackend()
    backend.serve(http)
    #expect(try http.response().status == 200)
    #expect(backend.store.leases(after: nil).leases.map(\.timeToLive) == [3600])
  }

  @Test(
    "a TTL is given once, and lasts at least a second",
    arguments: [
      ("PUT /v1/kv/a?ttl=5s&ttl_ms=5000", "x", "not both"),
      ("PUT /v1/kv/a?ttl_ms=5s", "x", "whole number"), ("PUT /v1/kv/a?ttl=", "x", "a duration"),
      ("PUT /v1/kv/a?ttl=60", "x", "60s or 60ms"), ("PUT /v1/kv/a?ttl_ms=60", "x", "at least 1s"),
      ("POST /v1/leases", #"{"ttl":"5s","ttl_ms":5000}"#, "not both"),
      ("POST /v1/leases", #"{"ttl":3600.5}"#, "a duration"),
      ("POST /v1/websessions", #"{"ttl_ms":0}"#, "at least 1s"),
    ])
  func invalid(line: String, body: String, error: String) throws {
    let response = try #require(try send(line, body, level: 7).response)
    #expect(response.status == 400 && response.text.contains(error), "\(response.text)")
  }

  @Test("a node that has not applied its log does not trust its level")
  func replaying() throws {
    let node = FakeNode()
    node.isReplayingLog = true
    let response = try send("PUT /v1/kv/a?ttl=3600", "x", level: 6, to: node).response
    #expect(response?.field("error", "code") == "starting")
  }

  @Test(
    "an upgrade needs every member's report that it has seen none",
    arguments: [("", nil), ("user ann", "user ann"), (nil, "unknown")] as [(String?, String?)])
  func upgrade(senders: String?, error: String?) throws {
    var nodes: [NodeStatus] = [.example(1, role: .leader), .example(2, role: .follower)]
    for (index, report) in ["", senders].enumerated() {
      nodes[index].details = NodeProcessInfo()
      nodes[index].details?.unitlessDurationClients = report
    }
    let status = ClusterStatus(
      cluster: ClusterID(1, epoch: 1), term: Term(7), leader: NodeID(1), revision: Revision(40),
      vip: nil, nodes: nodes, canLose: 0, level: FeatureLevel(6))
    let http = try send("POST /v1/cluster/upgrade", "", level: 6).http
    for reply in [.progress(Revision(40)), ClientReply.Body.status(status)] {
      http.node.reply(reply)
      http.run()
    }
    #expect(
      http.node.pendingCalls.map(\.call.request) == (error == nil ? [.raiseLevel(to: nil)] : []))
    if let error { #expect(try http.response().text.contains(error)) }

    http.node.pendingCalls = []
    http.node.response = .status(status)
    let reader = try http.openAnother()
    try reader.request("GET", "/v1/cluster")
    #expect(try !reader.response().text.contains("user ann"))
  }
}
