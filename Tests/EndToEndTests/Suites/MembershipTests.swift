import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Membership changes")
  struct MembershipTests {
    @Test("a fourth and a fifth node join under writers, and the cluster may lose one more")
    func grow() async throws {
      try await Cluster.use { cluster in
        try await cluster.waitForFaultTolerance(1)
        let clients = cluster.ids.map { cluster.client(at: cluster.endpoint($0)) }
        let results = try await WriteWorkload.run(clients, prefix: "g") { writers in
          for id in 4...5 {
            try await writers.waitForProgress(by: 50)
            try await cluster.startEmpty(id)
            let added = try await cluster.addMember(id)
            #expect(added.code == 0, "\(added.errors)")
            #expect(added.output == "node \(id) is now a voter\n")
          }
          try await writers.waitForProgress(by: 50)
        }
        #expect(results.errors.isEmpty, "\(results.errors)")
        try await results.verify(on: cluster, prefix: "g")
        try await cluster.waitForFaultTolerance(2)
        try await cluster.waitForConvergence([1, 2, 3, 4, 5])
      }
    }

    @Test("pitfall 29: a member with a mistyped address is rejected or removed without downtime")
    func mistyped() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let unusedAddress = "\(cluster.host):7399"
        let rejected = try await cluster.addMember(2)
        #expect(rejected.code == 4)
        #expect(rejected.errors.contains("start kvnode there first"))
        #expect(rejected.hasOneErrorLine)
        try await cluster.startEmpty(2)
        let results = try await WriteWorkload.run([cluster.client], prefix: "m") { writers in
          let left = try await cluster.ctl(
            "member", "add", "2", "--peer", unusedAddress, "--client",
            cluster.endpoint(2).description)
          #expect(left.code == 1)
          #expect(left.errors.contains("was removed"), "\(left.errors)")
          try await writers.waitForProgress(by: 20)
        }
        #expect(results.errors.isEmpty, "\(results.errors)")
        try await results.verify(on: cluster, prefix: "m")
        #expect(try await cluster.client.members().members.map(\.id) == [NodeID(1)])
        let added = try await cluster.addMember(2)
        #expect(added.code == 0, "\(added.errors)")
      }
    }

    @Test("a learner replicates everything, and can be promoted and demoted")
    func learner() async throws {
      try await Cluster.use { cluster in
        try await cluster.startEmpty(4)
        let added = try await cluster.addMember(4, "--learner")
        #expect(added.output == "node 4 is now a learner\n", "\(added.errors)")
        try await cluster.client.put("k", "v")
        try await cluster.waitForConvergence([1, 2, 3, 4])
        let screen = try await cluster.ctl("status")
        #expect(screen.output.contains("3 of 3 voters reachable, 2 needed, n4 learner"))
        let promoted = try await cluster.ctl("member", "promote", "4")
        #expect(promoted.output == "node 4 is now a voter\n", "\(promoted.errors)")
        let again = try await cluster.ctl("member", "promote", "4")
        #expect(again.code == 1 && again.errors.contains("is already a voter"))
        let demoted = try await cluster.ctl("member", "demote", "4")
        #expect(demoted.output == "node 4 is now a learner\n", "\(demoted.errors)")
        for id in 1...4 {
          try await cluster.waitForMembershipView(
            id, [1: .voter, 2: .voter, 3: .voter, 4: .learner])
        }
      }
    }

    @Test("pitfall 26: a removed leader steps down, says so, and writes go on within a moment")
    func removeLeader() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let rest = cluster.ids.filter { $0 != leader }
        let clients = rest.map { cluster.client(at: cluster.endpoint($0)) }
        let results = try await WriteWorkload.run(clients, prefix: "r") { writers in
          try await writers.waitForProgress(by: 50)
          let removed = try await cluster.ctl("member", "remove", "\(leader)")
          #expect(removed.code == 0, "\(removed.errors)")
          #expect(removed.errors.contains("stop node \(leader) and wipe its data directory"))
          try await writers.waitForProgress(by: 50)
        }
        try await results.verify(on: cluster, prefix: "r")
        #expect(rest.contains(try await cluster.leader()))
        _ = try await eventually("the removed leader says that it was removed") {
          cluster.log(of: leader).contains("removed") ? true : nil
        }
        let term = try await cluster.client.status().term
        try await cluster.waitForConvergence(rest)
        #expect(try await cluster.client.status().term == term, "the removed node disturbs")
        // The two remaining voters cannot tolerate a failure.
        #expect(try await cluster.faultTolerance() == 0)
      }
    }

    @Test("cluster wait warns if no voter is spare, and fails at a removed node")
    func clusterWait() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let removed = leader % 3 + 1
        func wait(at id: Int, for timeout: String = "20s") -> [String] {
          ["cluster", "wait", "--timeout", timeout, "--endpoints", "\(cluster.endpoint(id))"]
        }
        _ = try await eventually("cluster wait succeeds without a warning") {
          let run = try await cluster.kvctl(wait(at: leader))
          return run.code == 0 && run.errors.isEmpty ? true : nil
        }
        try #require(try await cluster.ctl("member", "remove", "\(removed)").code == 0)
        let run = try await cluster.kvctl(wait(at: leader))
        #expect(run.code == 0 && run.errors.contains("no quorum while another"), "\(run.errors)")
        _ = try await eventually("cluster wait says that the node is not a member") {
          let run = try await cluster.kvctl(wait(at: removed, for: "1s"))
          return run.code == 1 && run.errors.contains("is not a member") ? true : nil
        }
      }
    }

    @Test(
      "with one of three nodes frozen, only the frozen voter can be removed, in any API")
    func keepsQuorum() async throws {
      try await Cluster.use { cluster in
        try await cluster.waitForFaultTolerance(1)
        let leader = try await cluster.leader()
        let (live, frozen) = (leader % 3 + 1, (leader + 1) % 3 + 1)
        let follower = ["--endpoints", cluster.endpoint(live).description]
        try cluster.signal(frozen, SIGSTOP)
        for (verb, id) in [("demote", live), ("remove", live), ("remove", leader)] {
          let run = try await cluster.kvctl(
            ["member", verb, "\(id)", "--wait-timeout", "3s"] + follower)
          try #require(run.errors.contains("node \(frozen) is down or behind"), "\(run.errors)")
          #expect(run.code != 0 && run.hasOneErrorLine)
        }
        let connection = try RawConnection(cluster.endpoint(live))
        try connection.send(
          "POST /v3/cluster/member/remove HTTP/1.1\r\nHost: localhost\r\nContent-Length: 8\r\n\r\n"
            + #"{"ID":\#(live)}"#)
        #expect(try connection.reply()?.text.contains("etcdserver: unhealthy cluster") == true)
        let removed = try await cluster.kvctl(["member", "remove", "\(frozen)"] + follower)
        #expect(removed.code == 0, "\(removed.errors)")
        #expect(try await cluster.kvctl(["put", "k", "v"] + follower).code == 0)
      }
    }

    @Test(
      "the leader's removal at the VIP gets a response if a voter returns during the request",
      arguments: ["/v1/cluster/members/1/demote", "/v3/cluster/member/remove"])
    func returningVoter(path: String) async throws {
      try await Cluster.use { cluster in
        // On a busy machine the voter can return too late, and the change is rejected.
        _ = try await eventually("the request moves leadership", within: .seconds(30)) {
          try await cluster.makeLeader(1)
          try await cluster.waitForFaultTolerance(1)
          guard let connection = try? RawConnection(cluster.vip) else { return nil as Bool? }
          try cluster.signal(2, SIGSTOP)
          try connection.send(RawConnection.Request.post(path, #"{"ID":1}"#).bytes)
          // Long enough to count as down in a status, but within the leader's check of the quorum.
          try await Task.sleep(for: .milliseconds(350))
          try cluster.signal(2, SIGCONT)
          let reply = try #require(try connection.reply())
          try #require(reply.status == 503, "\(reply.text)")
          return reply.text.contains("quorum") || reply.text.contains("unhealthy") ? nil : true
        }
        _ = try await eventually("another node leads") {
          try await cluster.leader() != 1 ? true : nil
        }
        try await cluster.waitForFaultTolerance(1)
        let demoted = try await cluster.ctl("member", "demote", "1")
        #expect(demoted.code == 0, "\(demoted.errors)")
      }
    }

    @Test("a site switch finishes although the first of its voters is drained")
    func switchToDrained() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let (drained, fit) = (leader % 3 + 1, (leader + 1) % 3 + 1)
        try #require(try await cluster.ctl("node", "drain", "\(drained)").code == 0)
        let run = try await cluster.ctl("site", "switch", "\(drained),\(fit)", "--force")
        #expect(run.code == 0, "\(run.errors)")
        try await cluster.waitForMember(leader, as: .learner)
      }
    }

    @Test("a site switch waits for a voter whose status is late")
    func switchToLateNode() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let late = leader % 3 + 1
        try cluster.signal(late, SIGSTOP)
        async let run = cluster.kvctl([
          "site", "switch", "1,2,3", "--endpoints", "\(cluster.endpoint(leader))",
        ])
        try await Task.sleep(for: .seconds(1))
        try cluster.signal(late, SIGCONT)
        let result = try await run
        #expect(result.code == 0, "\(result.errors)")
      }
    }

    @Test("a node takes another's place in one step")
    func replace() async throws {
      try await Cluster.use { cluster in
        try await cluster.startEmpty(4)
        let replaced = try await cluster.ctl(
          "member", "replace", "2", "4", "--peer", cluster.peer(4).description, "--client",
          cluster.endpoint(4).description)
        #expect(replaced.output == "node 4 is now a voter\n", "\(replaced.errors)")
        for id in [1, 3, 4] {
          try await cluster.waitForMembershipView(id, [1: .voter, 3: .voter, 4: .voter])
        }
        _ = try await eventually("node 2 says that it was removed") {
          cluster.log(of: 2).contains("was removed") ? true : nil
        }
        try await cluster.client.put("after", "x")
        try await cluster.waitForConvergence([1, 3, 4])
      }
    }

    @Test("a member can be removed through its own endpoint, and then fails its readiness check")
    func removeOnlyEndpoint() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let gone = try #require(cluster.ids.first { $0 != leader })
        let endpoint = cluster.endpoint(gone)
        let removed = try await cluster.kvctl([
          "member", "remove", "\(gone)", "--wait-timeout", "20s", "--endpoints", "\(endpoint)",
        ])
        #expect(removed.code == 0, "\(removed.errors)")
        _ = try await eventually("the node says that it is no member") {
          let connection = try RawConnection(endpoint)
          try connection.send("GET /readyz?verbose HTTP/1.1\r\nHost: localhost\r\n\r\n")
          return try connection.readText { $0.contains("disk") }.contains("not a member")
            ? true : nil
        }
      }
    }

    @Test("pitfall 30: all views agree after changes, a snapshot and a restart")
    func views() async throws {
      try await Cluster.use { cluster in
        for id in 4...5 { try await cluster.startEmpty(id) }
        #expect(try await cluster.addMember(4, "--learner").code == 0)
        #expect(try await cluster.ctl("member", "promote", "4").code == 0)
        #expect(try await cluster.addMember(5, "--learner").code == 0)
        let leader = try await cluster.leader()
        let gone = [1, 2, 3].first { $0 != leader } ?? 1
        #expect(try await cluster.ctl("member", "remove", "\(gone)").code == 0)
        #expect(try await cluster.ctl("snapshot", "save").code == 0)
        var expected: [UInt64: MemberStatus] = [4: .voter, 5: .learner]
        for id in [1, 2, 3] where id != gone { expected[UInt64(id)] = .voter }
        let remaining = [1, 2, 3, 4, 5].filter { $0 != gone }
        for id in remaining { try await cluster.waitForMembershipView(id, expected) }
        cluster.killAll()
        for id in remaining { try cluster.start(id) }
        for id in remaining { try await cluster.waitForMembershipView(id, expected) }
        try await cluster.waitForConvergence(remaining)
        try await cluster.waitForFaultTolerance(1)
      }
    }

    @Test("invalid changes are rejected with a one-line error and have no effect")
    func rejections() async throws {
      try await Cluster.use { cluster in
        let before = try await cluster.client.members()
        let attempts: [([String], String)] = [
          (["remove", "9"], "not a member"), (["promote", "2"], "already a voter"),
          (["demote", "9"], "not a member"),
          (
            ["add", "2", "--peer", "\(cluster.host):7399", "--client", "\(cluster.endpoint(2))"],
            "is already a member"
          ),
          (
            ["add", "7", "--peer", "\(cluster.host):7399", "--client", "\(cluster.endpoint(2))"],
            "belongs to node 2"
          ),
        ]
        for (arguments, reason) in attempts {
          let run = try await cluster.kvctl(["member"] + arguments + cluster.clientFlags)
          #expect(run.code == 1 && run.hasOneErrorLine, "\(arguments): \(run.errors)")
          #expect(run.errors.contains(reason), "\(run.errors)")
        }
        let after = try await cluster.client.members()
        #expect(after.members.map(\.disk) == before.members.map(\.disk))
      }
    }
  }
}
