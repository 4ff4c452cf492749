import ClientProtocol
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("/v1/cluster, /v1/status and the probes")
struct ClusterRoutesTests {
  private let status = ClusterStatus(
    cluster: ClusterID(0xbeef, epoch: 1), term: Term(7), leader: NodeID(1),
    revision: Revision(40),
    vip: VirtualAddressStatus(address: "127.0.0.100:7379", holder: NodeID(1)),
    nodes: [.example(1, role: .leader), .example(2, role: .follower)], canLose: 1)

  private func get(_ path: String, _ node: FakeNode = FakeNode()) throws -> ParsedResponse {
    let http = try EmbeddedHTTPConnection(node)
    node.response = .status(status)
    try http.request("GET", path)
    return try http.response()
  }

  @Test("the cluster status has the fields that scripts rely on")
  func cluster() throws {
    let response = try get("/v1/cluster")
    let expected = #"""
      {"cluster":"beef.1","term":7,"leader":1,"revision":40,\#
      "vip":{"address":"127.0.0.100:7379","holder":1},"can_lose":1,"level":7,\#
      "newest_level":7,"behind_newest_level":[],"nodes":[\#
      {"id":1,"pid":1001,"client":"127.0.0.1:7381","peer":"127.0.0.1:7391","role":"leader",\#
      "standing":"voter","term":7,"last_index":45,"commit_index":44,"applied_index":41,\#
      "snapshot_index":20,\#
      "state_hash":"0000000000000abc","revision":40,"keys":12,"disk_bytes":67108864,\#
      "reachable":true,"remarks":[],"conditions":[]},{"id":2,
      """#
    #expect(response.text.hasPrefix(expected))
    #expect(
      response.text.contains(
        #""health":{"verdict":"degraded","outage":false,"reads":"working","writes":"working","#))
  }

  @Test("unknown values are null")
  func unknowns() throws {
    let node = FakeNode()
    let http = try EmbeddedHTTPConnection(node)
    var status = status
    status.leader = nil
    status.vip = nil
    node.response = .status(status)
    try http.request("GET", "/v1/cluster")
    let response = try http.response()
    #expect(response.field("leader") == "null")
    #expect(response.field("vip") == "null")
  }

  @Test("the leader and health routes return parts of the cluster status")
  func parts() throws {
    #expect(
      try get("/v1/cluster/leader").text == #"{"leader":1,"client":"127.0.0.1:7381","term":7}"#)
    #expect(
      try get("/v1/cluster/health").text
        == #"{"healthy":true,"leader":1,"nodes":2,"reachable":2,"can_lose":1}"#)
  }

  @Test("the health route returns 503 for an unhealthy cluster")
  func health() throws {
    var status = status
    for (leader, canLose, expected) in [
      (NodeID(1), 1, 200), (NodeID(1), 0, 503), (nil, 1, 503),
    ] as [(NodeID?, Int, Int)] {
      (status.leader, status.canLose) = (leader, canLose)
      let http = try EmbeddedHTTPConnection()
      http.node.response = .status(status)
      try http.request("GET", "/v1/cluster/health")
      let response = try http.response()
      #expect(response.status == expected)
      #expect(response.field("healthy") == (expected == 200 ? "true" : "false"))
    }
  }

  @Test("the limits are those that are enforced")
  func limits() throws {
    let response = try get("/v1/cluster/limits")
    #expect(response.field("key_bytes") == "4096")
    #expect(response.field("value_bytes") == "1572864")
    #expect(response.field("transaction_operations") == "128")
  }

  @Test("node status is served without a cluster request")
  func nodeStatus() throws {
    let node = FakeNode()
    let http = try EmbeddedHTTPConnection(node)
    try http.request("GET", "/v1/status")
    let response = try http.response()
    #expect(response.field("lag") == "3")
    #expect(response.field("node", "role") == "follower")
    #expect(response.field("leader", "id") == "1")
  }

  @Test("/v1/vip reports the VIP state, with null for absent values")
  func address() throws {
    let node = FakeNode()
    #expect(
      try get("/v1/vip", node).text
        == #"{"mode":"none","endpoints":[],"interface":null,"tier":"none","remark":"","#
        + #""hardware":null,"holds":false,"held_term":null,"lease_left_ms":null,"#
        + #""announced_ms_ago":null,"conflicts":0,"last_conflict":null}"#)
    node.vipReport.mode = .interface
    node.vipReport.endpoints = ["10.77.0.100:7379", "[fd77::100]:7379"]
    node.vipReport.tier = .fence
    node.vipReport.heldTerm = Term(7)
    node.vipReport.leaseLeftMilliseconds = 275
    node.vipReport.conflicts = 2
    node.vipReport.lastConflict = .init(hardware: "02:00:00:00:00:09", millisecondsAgo: 31)
    let response = try get("/v1/vip", node)
    #expect(response.field("holds") == "true" && response.field("held_term") == "7")
    #expect(response.field("tier") == "gate" && response.field("lease_left_ms") == "275")
    #expect(response.field("last_conflict", "ms_ago") == "31")
    #expect(response.text.contains(#"["10.77.0.100:7379","[fd77::100]:7379"]"#))
  }

  @Test("a VIP announcement request reaches the node")
  func announce() throws {
    let node = FakeNode()
    let http = try EmbeddedHTTPConnection(node)
    try http.request("POST", "/v1/vip/announce")
    #expect(try http.response().status == 200)
    try http.request("GET", "/v1/vip/announce")
    #expect(try http.response().status == 405)
    #expect(node.announcements == 1)
  }

  @Test("a node is ready when all its checks pass, and says which do not")
  func probes() throws {
    let node = FakeNode()
    node.checks = [.init(name: "log", isPassed: true)]
    #expect(try get("/readyz", node).text == "ok\n")
    node.checks.append(.init(name: "leader", isPassed: false, detail: "no leader is known"))
    let response = try get("/readyz?verbose", node)
    #expect(response.status == 503)
    #expect(response.text == "[+] log\n[-] leader: no leader is known\nfailed\n")
    #expect(try get("/livez", node).status == 200)
    node.isAlive = false
    #expect(try get("/livez", node).status == 503)
  }

  @Test("/metrics includes node and HTTP metrics")
  func metrics() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/nothing")
    try http.request("PUT", "/v1/kv/a", body: [1])
    http.node.reply(.put(41))
    _ = try http.responses()
    try http.request("GET", "/metrics")
    let response = try http.response()
    #expect(response.headers["content-type"] == "text/plain; version=0.0.4; charset=utf-8")
    let lines = response.text.split(separator: "\n")
    #expect(lines.contains("quoin_raft_term 7"))
    #expect(lines.contains("quoin_http_connections 1"))
    #expect(lines.contains(#"quoin_http_responses_total{status="404"} 1"#))
    #expect(lines.contains(#"quoin_http_request_seconds_count{kind="write"} 1"#))
    #expect(lines.contains(#"quoin_http_request_seconds_count{kind="read"} 0"#))
  }

  @Test("unknown paths are 404, wrong methods 405 with Allow, OPTIONS tells what is possible")
  func unknownPaths() throws {
    let http = try EmbeddedHTTPConnection()
    for path in ["/v1", "/v1/kvx", "/v1/cluster/", "/V1/kv", "//", "/v1/kv?x"] {
      try http.request("GET", path)
    }
    #expect(try http.responses().map(\.status) == [404, 404, 404, 404, 404, 400])
    try http.request("POST", "/v1/kv/a", body: [1])
    try http.request("PUT", "/v1/kv")
    try http.request("OPTIONS", "/v1/kv/a")
    try http.request("OPTIONS", "*")
    try http.request("OPTIONS", "/nowhere")
    let responses = try http.responses()
    #expect(responses.map(\.status) == [405, 405, 204, 204, 404])
    #expect(responses[0].headers["allow"] == "PUT, GET, HEAD, DELETE, OPTIONS")
    #expect(responses[1].headers["allow"] == "GET, HEAD, DELETE, OPTIONS")
    #expect(responses[2].headers["allow"] == responses[0].headers["allow"])
    #expect(responses[2].headers["content-length"] == nil)
    #expect(responses[3].headers["allow"]?.contains("POST") == true)
  }

  @Test("the error for a path with extra slashes suggests the correct path")
  func slashes() throws {
    for (path, meant) in [
      ("//v1/cluster", "/v1/cluster"), ("/v1/cluster/", "/v1/cluster"),
      ("/v1/kv/?limit=5", "/v1/kv?"),
    ] {
      let http = try EmbeddedHTTPConnection()
      try http.request("GET", path)
      let response = try http.response()
      #expect(response.status >= 400)
      #expect(response.field("error", "message")?.contains(meant) == true)
    }
  }

  @Test(
    "routes that respond without the node reject an invalid timeout too",
    arguments: ["/v1/status", "/v1/vip", "/v1/vip/history"])
  func invalidTimeout(path: String) throws {
    for (timeout, status) in [("60000", 200), ("60001", 400), ("0", 400), ("soon", 400)] {
      let http = try EmbeddedHTTPConnection()
      try http.request("GET", "\(path)?timeout_ms=\(timeout)")
      #expect(try http.response().status == status)
    }
  }

  @Test("every route of the table is reached by its own method and path")
  func table() throws {
    for route in Routes.table {
      let path = "\(route.path)".replacing("{key}", with: "some/key")
      let (found, _) = try Routes.find(route.method, Array(path.utf8)[...])
      #expect(found === route)
    }
  }
}
