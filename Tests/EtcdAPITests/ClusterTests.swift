import ClientProtocol
import Determinism
import RaftTypes
import Testing

@testable import EtcdAPI

@Suite("What etcd's API reports about the cluster")
struct ClusterTests {
  @Test("only a linearizable MemberList needs a quorum", arguments: [true, false])
  func memberList(hasQuorum: Bool) throws {
    let (client, grpc) = (JSONGatewayClient(), try EmbeddedGRPCConnection())
    let member = Member(
      id: NodeID(1), incarnation: DiskIncarnation(1), peerAddress: "a:1", clientAddress: "a:2")
    // The node takes itself for the leader, as one does that has just been cut off.
    let view = MembershipView(
      membership: Membership(voters: [member]), index: LogIndex(1), isCommitted: true,
      leader: NodeID(1), last: LogIndex(1), matches: SortedMap())
    for port in [client.port, grpc.port] {
      port.scriptedReply = { request in
        guard case .examine(_, .linearizable) = request else { return .membership(view) }
        let error = ClientError(.noQuorum, "", outcome: .notApplied, retryable: true)
        return hasQuorum ? .progress(Revision(1)) : .failed(error)
      }
    }
    let lists = ["", #"{"linearizable":false}"#, #"{"linearizable":true}"#].map {
      client.post("/cluster/member/list", $0).contains("peerURLs")
    }
    #expect(lists == [true, true, hasQuorum])
    let statuses = try [[], [8, 1]].map {
      try grpc.call("/etcdserverpb.Cluster/MemberList", $0).grpcStatus
    }
    #expect(statuses == ["0", hasQuorum ? "0" : "14"])
  }

  @Test("a response header names the leader, if the node knows one")
  func leaderID() {
    let client = JSONGatewayClient()
    client.port.leader = NodeID(3)
    #expect(client.post("/kv/put", "{\"key\":<a>}").contains(#""leader_id":"3""#))
    client.port.leader = nil
    let response = client.post("/kv/range", "{\"key\":<a>,\"serializable\":true}")
    #expect(response.contains("kvs") && !response.contains("leader_id"))
  }

  @Test(
    "calls that wait for other clients are counted, but have no latency",
    arguments: [("/lock/lock", "Lock"), ("/election/campaign", "Campaign")])
  func waits(path: String, method: String) throws {
    let client = JSONGatewayClient()
    _ = client.post(path, "{\"name\":<a>}")
    let statistics = try #require(client.server.statistics.first { $0.method == method })
    #expect(statistics.handled.map(\.count) == [1] && statistics.latencies.allSatisfy { $0 == 0 })
  }
}
