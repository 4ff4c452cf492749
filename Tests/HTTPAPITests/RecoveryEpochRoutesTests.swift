import ClientProtocol
import RaftTypes
import Testing

@Suite("Routes for recovery epochs")
struct RecoveryEpochRoutesTests {
  @Test("a node reports its cluster and the other epochs without a call to the replica")
  func report() throws {
    let node = FakeNode()
    let own = ClusterID(0xbeef, epoch: 2).with(epochID: 5)
    node.cluster = own
    node.epochReport = RecoveryEpochReport(
      cluster: own, node: NodeID(3), members: [.init(id: NodeID(3), client: "c:1")],
      epochs: [.init(ClusterID(0xbeef, epoch: 3).with(epochID: 9), .superseding)])
    let http = try EmbeddedHTTPConnection(node)
    try http.request("GET", "/v1/cluster/id")
    #expect(try http.response().text == #"{"cluster":"beef.2","epoch_id":5}"#)
    try http.request("GET", "/v1/cluster/epochs")
    #expect(
      try http.response().text
        == #"{"cluster":"beef.2","epoch_id":5,"node":3,"members":[{"id":3,"client":"c:1"}],"#
        + #""epochs":[{"epoch":3,"epoch_id":9,"state":"superseding"}]}"#)
    #expect(node.pendingCalls.isEmpty)
  }

  @Test("a dismissal reaches the node")
  func dismiss() throws {
    let http = try EmbeddedHTTPConnection()
    try http.request(
      "POST", "/v1/cluster/epochs/dismiss", body: Array(#"{"epoch":2,"epoch_id":9}"#.utf8))
    #expect(try http.response().text == #"{"done":true}"#)
    #expect(http.node.dismissed == [ClusterID(0xbeef, epoch: 2).with(epochID: 9)])
  }

  @Test(
    "an invalid dismissal is rejected",
    arguments: [
      "", #"{"epoch":2}"#, #"{"epoch":-2,"epoch_id":9}"#, #"{"epoch":2,"epoch_id":9,"all":1}"#,
      #"{"epoch":2,"epoch_id":4194304}"#, #"{"epoch":4398046511106,"epoch_id":0}"#,
    ])
  func invalid(body: String) throws {
    let http = try EmbeddedHTTPConnection()
    try http.request("POST", "/v1/cluster/epochs/dismiss", body: Array(body.utf8))
    #expect(try http.response().status == 400)
    #expect(http.node.dismissed.isEmpty)
  }
}
