import ClientProtocol
import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("etcd's member calls")
  struct EtcdMemberTests {
    private func post(_ path: String, _ body: String, at node: Endpoint) throws -> String {
      try RawConnection(node).exchange(.post("/v3/" + path, body))?.text ?? ""
    }

    @Test("they fail with etcd's errors, and a promotion is complete when it returns")
    func errors() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let (follower, learner) = (leader % 3 + 1, (leader + 1) % 3 + 1)
        func call(_ verb: String, _ body: String) throws -> String {
          try post("cluster/member/" + verb, body, at: cluster.endpoint(follower))
        }
        let taken = #""peerURLs":["http://\#(cluster.peer(leader))"]"#
        let rejections = [
          ("remove", #""ID":99"#, 5, "member not found"),
          ("promote", #""ID":99"#, 5, "member not found"),
          ("update", #""ID":99,"peerURLs":["http://localhost:1"]"#, 5, "member not found"),
          ("promote", #""ID":1"#, 9, "can only promote a learner member"),
          ("add", taken, 9, "Peer URLs already exists"),
          ("update", #""ID":\#(follower),"# + taken, 9, "Peer URLs already exists"),
          ("add", #""peerURLs":["localhost"]"#, 3, "given member URLs are invalid"),
        ]
        for (verb, fields, code, text) in rejections {
          let response = try call(verb, "{\(fields)}")
          #expect(response.contains(#""code":\#(code),"message":"etcdserver: \#(text)""#))
        }
        let id = #"{"ID":\#(learner)}"#
        func demote() async throws {
          try #require(try await cluster.ctl("member", "demote", "\(learner)").code == 0)
          try await cluster.waitForMember(learner, as: .learner)
        }
        try await demote()
        let promoted = try await eventually("the learner is in sync") { () -> String? in
          let response = try? call("promote", id)
          return response?.contains("members") == true ? response : nil
        }
        #expect(!promoted.contains("isLearner"))
        try await demote()
        try cluster.kill(learner)
        #expect(try call("promote", id).contains("which is in sync with leader"))
        #expect(try call("remove", id).contains("members"))
        #expect(try call("remove", id).contains("member not found"))
      }
    }

    @Test("the last voter cannot be removed")
    func lastVoter() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let response = try post("cluster/member/remove", #"{"ID":1}"#, at: cluster.endpoint(1))
        #expect(response.contains("not enough started members"))
      }
    }

    @Test("Status has the memory limit as its quota, and leadership does not move to a witness")
    func statusAndWitness() async throws {
      try await Cluster.use(starting: false) { cluster in
        _ = try await cluster.kvctl([
          "cluster", "init", "--data", cluster.data, "--host", cluster.host, "--vip", "none",
        ])
        for id in 1...2 { try cluster.start(id, ["--memory-limit", "512MiB"]) }
        try await cluster.waitUntilServing()
        try cluster.start(3, ["--node-witness", "on"])
        try await cluster.waitForFaultTolerance(1)
        let status = try post("maintenance/status", "{}", at: cluster.endpoint(1))
        #expect(status.contains(#""dbSizeQuota":"536870912""#))
        let moved = try post(
          "maintenance/transfer-leadership", #"{"targetID":3}"#, at: cluster.endpoint(1))
        #expect(moved.contains("bad leader transferee"))
        let run = try await cluster.ctl("leader", "move", "3")
        #expect(run.code != 0 && run.errors.contains("witness"), "\(run)")
      }
    }
  }
}
