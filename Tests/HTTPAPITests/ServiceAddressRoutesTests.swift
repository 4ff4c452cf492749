import AddressDefinition
import ClientProtocol
import ClientServices
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("/v1/addresses")
struct ServiceAddressRoutesTests {
  /// Node 1 is on the backend's host.
  private func post(_ fields: String = "", query: String = "") throws
    -> EmbeddedHTTPConnection
  {
    let http = try EmbeddedHTTPConnection()
    let body = #"{"address":"10.0.0.1","port":80,"backends":["10.0.1.1:80"]\#(fields)}"#
    try http.request("POST", "/v1/addresses" + query, body: Array(body.utf8))
    var node = NodeStatus.example(1, role: .leader)
    node.peerAddress = "10.0.1.1:7380"
    http.node.reply(
      .status(
        ClusterStatus(
          cluster: ClusterID(1, epoch: 1), term: Term(1), leader: nil, revision: Revision(1),
          vip: nil, nodes: [node], canLose: 0)))
    return http
  }

  private func overview(names: [String]) throws -> ClientReply.Body {
    let lines = try names.enumerated().map { index, name in
      var definition = ServiceAddressDefinition("10.0.0.\(index + 1)", name: name)
      definition.balancers = [.init(port: 80, backends: ["10.0.1.1:80"])]
      (definition.balancers[0].name, definition.balancers[0].backendPrefix) = ("b\(index)", "web/")
      var backend = BalancerStatus.Backend(
        .init(try #require(IPAddress("10.0.1.2")), port: 80), weight: 2, .up)
      (backend.isRegistered, backend.traffic) = (true, BackendTraffic())
      var status = BalancerStatus(definition.balancers[0].listener)
      (status.backends, status.warnings) = ([backend], ["web/secret"])
      var line = ServiceAddressOverview.AddressStatus(
        entry: ServiceAddressEntry(try definition.stored()), mayFail: 0)
      line.balancers = [status]
      return line
    }
    return .services(.overview(ServiceAddressOverview(lines: lines, candidates: [])))
  }

  @Test("only an explicit node ID confirms that a pinned host is off")
  func unpin() throws {
    let address = try #require(IPAddress("10.0.0.1"))
    let cases: [(String, AddressPinChange?)] = [
      ("", .unpin), ("{}", .unpin), (#"{"host_is_off":2}"#, .hostIsOff(NodeID(2))),
      (#"{"host_is_off":0}"#, nil), (#"{"host_is_off":true}"#, nil),
    ]
    for (body, change) in cases {
      let http = try EmbeddedHTTPConnection()
      try http.request("POST", "/v1/addresses/\(address)/unpin", body: Array(body.utf8))
      #expect(http.node.command?.operation == change.map { .service(.pin(address, $0)) })
    }
  }

  @Test("a definition may name the version that it replaces")
  func operation() throws {
    var definition = ServiceAddressDefinition("10.0.0.1")
    definition.balancers = [.init(port: 80, backends: ["10.0.1.1:80"])]
    let service = try definition.stored()
    #expect(try post().node.command?.operation == .service(.redefine(service, ifVersion: nil)))
    #expect(
      try post(query: "?if_version=7").node.command?.operation
        == .service(.redefine(service, ifVersion: 7)))
  }

  @Test("direct mode rejects a backend on an eligible member")
  func direct() throws {
    #expect(try post(#","mode":"direct""#).response().text.contains("is on node 1"))
    #expect(try post(#","mode":"direct","nodes":[2]"#).node.command != nil)
  }

  @Test(
    "a path takes an unambiguous name",
    arguments: [("db", nil), ("b2", nil), ("web", 400), ("mail", 404)] as [(String, Int?)])
  func names(name: String, status: Int?) throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("DELETE", "/v1/addresses/\(name)")
    http.node.reply(try overview(names: ["web", "web", "db"]))
    let removal = Command.Operation.service(.remove(try #require(IPAddress("10.0.0.3"))))
    #expect(http.node.command?.operation == (status == nil ? removal : nil))
    #expect(try http.responses().first?.status == status)
  }

  @Test("an unreported backend is unknown, and has no counts")
  func backends() throws {
    let http = try EmbeddedHTTPConnection()
    http.node.response = try overview(names: ["web"])
    try http.request("GET", "/v1/addresses")
    let expected = """
      "backends":[{"endpoint":"10.0.1.2:80","state":"up","weight":2,"remark":"","registered":true,\
      "fallback":false,"connections":0,"bytes_to_backend":0,"bytes_from_backend":0},\
      {"endpoint":"10.0.1.1:80","state":"unknown","weight":1,"remark":"","registered":false,\
      "fallback":false,"connections":null,"bytes_to_backend":null,"bytes_from_backend":null}],\
      "warnings":["web/secret"]
      """
    #expect(try http.response().text.contains(expected))
  }

  @Test(
    "metrics name a registered backend only if its prefix is readable", arguments: ["web/", "db/"])
  func backendMetrics(readable: String) throws {
    guard case .services(.overview(let overview)) = try overview(names: ["web"]) else { return }
    var page = MetricsPage()
    page.writeBackends(of: overview.lines, readable: [readable])
    let text = String(decoding: page.bytes, as: UTF8.self)
    #expect(text.contains("10.0.1.2") == (readable == "web/"))
    #expect(text.contains(#"backend="backend-1"} 1"#) == (readable != "web/"))
  }

  @Test(
    "a redacted definition cannot be written back",
    arguments: [
      #""check":"https://127.0.0.1:8443/health?token=s3cret""#,
      #""backend_check":"/s3cret""#, #""backend_prefix":"s3cret/""#,
    ])
  func redactedDefinition(field: String) throws {
    let body = #"{"address":"10.0.0.1","port":80,"backends":["10.0.1.1:80"],\#(field)}"#
    let service = try ServiceAddressDefinition(json: Array(body.utf8)[...]).stored()
    let redacted = ServiceAddressDefinition(service.redacted { _ in false }).json()
    #expect(!redacted.contains("s3cret"))
    let http = try EmbeddedHTTPConnection()
    try http.request("POST", "/v1/addresses", body: Array(redacted.utf8))
    let response = try http.response()
    #expect(response.status == 400 && response.text.contains("is redacted"))
  }

  @Test(
    "registrations need read permission on the whole prefix",
    arguments: ["", "web", "web/", "web/a", "web.", "db/"], [false, true])
  func visibility(prefix: String, reads: Bool) throws {
    let http = try EmbeddedHTTPConnection()
    let context = RequestContext(
      http.server.services, caller: .user("ann", password: 0), timeout: .seconds(1))
    defer { context.end() }
    var line: ServiceAddressOverview.AddressStatus?
    context.addressOverview { line = try? $0.get().lines[0] }
    http.node.reply(try overview(names: ["web"]))
    let permission = Permission(reads ? .read : .write, on: .prefix(Array(prefix.utf8)[...]))
    let roles = [RoleView(name: "r", permissions: [permission])]
    let view = AuthView(isEnabled: true, changes: 1, isWhole: false, users: [], roles: roles)
    http.node.reply(.found(.auth(view)))
    let (isVisible, status) = (reads && "web/".hasPrefix(prefix), line?.balancers[0])
    #expect((line?.entry.service.options.balancers[0].prefix == "web/") == isVisible)
    #expect(status?.backends.isEmpty == !isVisible)
    #expect(status?.warnings.contains("web/secret") == isVisible)
  }
}
