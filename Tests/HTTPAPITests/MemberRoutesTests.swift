import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("/v1/cluster/members")
struct MemberRoutesTests {
  private static func member(_ id: UInt64, _ plannedRole: PlannedMemberRole = .none) -> Member {
    Member(
      id: NodeID(id), incarnation: DiskIncarnation(0x1f0 + id), peerAddress: "10.0.0.\(id):7380",
      clientAddress: "10.0.0.\(id):7379", prospect: plannedRole)
  }

  /// Returns the membership change that the request submits to the node, or else the error
  /// response.
  private func send(
    _ method: String, _ path: String, _ body: String = ""
  ) throws -> (change: MembershipChange?, ParsedResponse?) {
    let http = try EmbeddedHTTPConnection()
    try http.request(method, path, body: Array(body.utf8))
    guard case .changeMembership(let change)? = http.node.pendingCalls.first?.call.request else {
      return (nil, try http.response())
    }
    return (change, nil)
  }

  @Test("the response shows every member's status, disk and lag")
  func document() throws {
    let members = [
      Self.member(1), Self.member(2, .leaving), Self.member(3),
      Self.member(4, .trial(replacing: NodeID(2))),
    ]
    let membership = Membership(
      members: SortedMap(members.map { ($0.id, $0) }), voters: [NodeID(1), NodeID(3)],
      outgoing: [NodeID(1), NodeID(2), NodeID(3)])
    let view = MembershipView(
      membership: membership, index: LogIndex(90), isCommitted: true, leader: NodeID(1),
      last: LogIndex(100),
      matches: SortedMap([(NodeID(1), LogIndex(100)), (NodeID(4), LogIndex(60))]))
    let http = try EmbeddedHTTPConnection()
    try http.request("GET", "/v1/cluster/members")
    #expect(http.node.pendingCalls.first?.call.request == .membership)
    http.node.reply(.membership(view))
    let expected = #"""
      {"members":[{"id":1,"standing":"voter","peer":"10.0.0.1:7380","client":"10.0.0.1:7379",\#
      "disk":"d1f1","match_index":100,"lag":0},\#
      {"id":2,"standing":"leaving","peer":"10.0.0.2:7380","client":"10.0.0.2:7379",\#
      "disk":"d1f2"},{"id":3,"standing":"voter","peer":"10.0.0.3:7380",\#
      "client":"10.0.0.3:7379","disk":"d1f3"},{"id":4,"standing":"joining",\#
      "peer":"10.0.0.4:7380","client":"10.0.0.4:7379","disk":"d1f4","match_index":60,"lag":40,\#
      "replaces":2}],"joint":true,"committed":true,"index":90,"last_index":100,"leader":1}
      """#
    #expect(try http.response().text == expected)
  }

  @Test("each route submits the matching membership change")
  func changes() throws {
    let body =
      #"{"id":4,"peer":"10.0.0.4:7380","client":"10.0.0.4:7379","disk":"d1f4""#
    let four = Self.member(4)
    let path = "/v1/cluster/members"
    #expect(try send("POST", path, body + "}").change == .add(four))
    #expect(try send("POST", path, body + #","learner":true}"#).change == .addLearner(four))
    #expect(
      try send("POST", path, body + #","replace":2}"#).change == .replace(NodeID(2), with: four))
    #expect(try send("POST", path + "/7/promote").change == .promote(NodeID(7)))
    #expect(try send("POST", path + "/7/demote").change == .demote(NodeID(7)))
    let endpoints = #"{"peer":"10.1.0.7:7380","client":"[fd77::7]:7379"}"#
    #expect(
      try send("POST", path + "/7/address", endpoints).change
        == .move([
          MemberEndpoints(
            id: NodeID(7), peerAddress: "10.1.0.7:7380", clientAddress: "[fd77::7]:7379")
        ]))
    for wrong in [
      #"{"peer":"10.1.0.7:7380"}"#, #"{"peer":"0.0.0.0:1","client":"a:1"}"#, body + "}",
    ] {
      #expect(try send("POST", path + "/7/address", wrong).1?.status == 400, "\(wrong)")
    }
    #expect(try send("DELETE", path + "/7").change == .remove(NodeID(7)))
  }

  static let invalidBodies: [(body: String, word: String)] = [
    ("", "invalid member"), ("[]", "invalid member"), (#"{"ID":4}"#, "invalid member"),
    (#"{"id":0}"#, "id must be"), (#"{"id":4}"#, "disk must be"),
    (#"{"id":4,"disk":"1f4"}"#, "disk must be"), (#"{"id":4,"disk":"d"}"#, "disk must be"),
    (#"{"id":4,"disk":"d1F4"}"#, "disk must be"), (#"{"id":4,"disk":"d1f4"}"#, "peer must be"),
    (#"{"id":4,"disk":"d1f4","peer":"host"}"#, "peer must be"),
    (#"{"id":4,"disk":"d1f4","peer":"host:0"}"#, "peer must be"),
    (#"{"id":4,"disk":"d1f4","peer":"::1:7380"}"#, "peer must be"),
    (#"{"id":4,"disk":"d1f4","peer":"a b:7380"}"#, "peer must be"),
    (#"{"id":4,"disk":"d1f4","peer":"0.0.0.0:7380"}"#, "can reach"),
    (#"{"id":4,"disk":"d1f4","peer":"[::1]:7380","client":"x:99999"}"#, "client must be"),
    (
      #"{"id":4,"disk":"d1f4","peer":"h:1","client":"h:2","learner":true,"replace":2}"#,
      "learner or replace"
    ),
    (#"{"id":4,"disk":"d1f4","peer":"h:1","client":"h:2","replace":4}"#, "cannot replace itself"),
  ]

  @Test("an invalid member is rejected with the reason", arguments: invalidBodies)
  func rejected(body: String, message: String) throws {
    let (change, response) = try send("POST", "/v1/cluster/members", body)
    #expect(change == nil)
    #expect(response?.status == 400)
    #expect(response?.text.contains(message) == true, "\(response?.text ?? "")")
    #expect(response?.text.contains("not_applied") == true)
  }

  @Test("a body longer than the limit is refused before it is read")
  func tooLong() throws {
    let http = try EmbeddedHTTPConnection()
    try http.send(
      "POST /v1/cluster/members HTTP/1.1\r\nHost: q\r\nContent-Length: 99999999\r\n\r\n")
    #expect(try http.response().status == 413)
  }

  @Test("a member path contains exactly one ID")
  func paths() throws {
    let path = "/v1/cluster/members"
    #expect(try send("DELETE", path + "/x").1?.status == 400)
    #expect(try send("DELETE", path + "/0").1?.status == 400)
    for wrong in ["/", "/1/", "//promote", "/1/2/promote", "/1/grow"] {
      #expect(try send("POST", path + wrong).1?.status == 404, "\(wrong)")
    }
    let wrongMethod = try send("PUT", path + "/1").1
    #expect(wrongMethod?.status == 405)
    #expect(wrongMethod?.headers["allow"] == "DELETE, OPTIONS")
  }

  @Test("an uninitialized node reports that it is empty, and its disk ID")
  func empty() throws {
    let node = FakeNode()
    node.cluster = nil
    let http = try EmbeddedHTTPConnection(node)
    try http.request("GET", "/v1/status")
    let response = try http.response()
    #expect(response.field("disk") == "d1f2e")
    #expect(response.field("cluster") == "null")
    #expect(response.field("empty") == "true")
  }
}
