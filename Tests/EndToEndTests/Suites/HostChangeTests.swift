import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Signals, cloned hosts and address changes")
  struct HostChangeTests {
    @Test("signals that make other programs reload change nothing")
    func reloadSignals() async throws {
      try await Cluster.use { cluster in
        let before = try await cluster.waitUntilServing()
        for number in [SIGHUP, SIGUSR1, SIGUSR2] {
          for id in cluster.ids { try cluster.signal(id, number) }
        }
        try await cluster.client.put("a", "1")
        let after = try await cluster.waitUntilServing()
        #expect(after.term == before.term && after.nodes.map(\.pid) == before.nodes.map(\.pid))
      }
    }

    @Test("a clone of a member is rejected and reported, and the member stays leader")
    func clone() async throws {
      try await Cluster.use { cluster in
        #expect(try await cluster.stop(2) == .exit(0))
        let copy = cluster.scratch.path + "/copy"
        // Most of the log is zeros, and writing them would delay the syncs of every running node.
        let cp = try ChildProcess(
          ["cp", "-r", "--sparse=always", cluster.directory(2), copy], log: "/dev/null")
        #expect(try await cp.waitForExit() == .exit(0))
        try cluster.start(2)
        try await cluster.waitForConvergence()
        try await cluster.makeLeader(2)
        let term = try await cluster.waitUntilServing().term
        let clone = try cluster.launch(
          try ExecutablePaths.find().kvnode,
          [
            "--config", copy + "/node.yaml", "--node-data", copy, "--listen-client",
            "\(cluster.host):7402", "--listen-peer", "\(cluster.host):7412", "--vip-mode", "none",
          ])
        defer { clone.process.killAndWait() }
        let message = "two processes use node ID n2"
        _ = try await eventually("the clone is refused") {
          TextFile.read(clone.outputPrefix + ".err").contains(message) ? true : nil
        }
        _ = try await eventually("the member hears of it") {
          cluster.log(of: 2).contains(message) ? true : nil
        }
        let warnings = try await eventually("status names it") { () -> [String]? in
          let found = try await cluster.client.status().nodes.flatMap(\.remarks)
          return found.count >= 2 ? found : nil
        }
        #expect(warnings.allSatisfy { $0.contains("on a copy of") }, "\(warnings)")
        for number in 0..<20 { try await cluster.client.put("k\(number)", "v") }
        let after = try await cluster.waitUntilServing()
        #expect(after.term == term && after.leader == NodeID(2))
      }
    }

    @Test("one command changes a member's address while the others serve")
    func movedMember() async throws {
      try await Cluster.use { cluster in
        #expect(try await cluster.stop(3) == .exit(0))
        let (client, peer) = ("\(cluster.host):7403", "\(cluster.host):7413")
        let flags = ["--listen-client", client, "--listen-peer", peer]
        // Update the membership first, then move the node.
        let early = try await cluster.ctl(
          "member", "address", "3", "--peer", peer, "--client", client)
        #expect(early.code == 0 && early.output.contains("is not reachable yet"), "\(early)")
        try cluster.start(3, flags)
        _ = try await eventually("node 3 is found") { () -> Bool? in
          let nodes = try? await cluster.client.status().nodes
          return nodes?.allSatisfy(\.reachable) == true ? true : nil
        }
        // Move the node first, then update the membership.
        #expect(try await cluster.stop(3) == .exit(0))
        try cluster.start(3)
        let late = try await cluster.ctl(
          "member", "address", "3", "--peer", "\(cluster.host):7393", "--client",
          cluster.endpoint(3).description)
        #expect(late.code == 0 && late.output.contains("is reachable"), "\(late)")
        try await cluster.waitForConvergence()
        let wrong = try await cluster.ctl(
          "member", "address", "3", "--peer", peer, "--client", cluster.endpoint(1).description)
        #expect(wrong.code == 1 && wrong.errors.contains("belongs to node 1"), "\(wrong)")
      }
    }

    @Test("one of two voters changes its peer address only after a demotion")
    func movedOneOfTwoVoters() async throws {
      try await Cluster.use { cluster in
        try #require(try await cluster.ctl("member", "demote", "3").code == 0)
        try await cluster.waitForMember(3, as: .learner)
        func move(_ id: Int, to peer: Endpoint) async throws -> Cluster.CommandResult {
          try await cluster.ctl(
            "member", "address", "\(id)", "--peer", "\(peer)", "--client",
            "\(cluster.host):\(7500 + id)")
        }
        for id in [1, 2] {
          let typo = try await move(id, to: cluster.peer(9))
          try #require(typo.code != 0 && typo.errors.contains("recover address"), "\(typo)")
        }
        #expect(try await move(2, to: cluster.peer(2)).code == 0)
        #expect(try await move(3, to: cluster.peer(9)).code == 0)
        try await cluster.client.put("a", "1")
      }
    }

    @Test("recover plan detects that all addresses changed, and recover address fixes each node")
    func allMoved() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("a", "kept")
        for id in cluster.ids { #expect(try await cluster.stop(id) == .exit(0)) }
        let members = cluster.ids.map {
          "\($0)=\(cluster.host):\(7410 + $0)/\(cluster.host):\(7400 + $0)"
        }.joined(separator: ",")
        for id in cluster.ids {
          let text = TextFile.read(cluster.configuration(id))
            .replacing("\(cluster.host):738", with: "\(cluster.host):740")
            .replacing("\(cluster.host):739", with: "\(cluster.host):741")
          unlink(cluster.configuration(id))
          try TestDirectory.write(Array(text.utf8), to: cluster.configuration(id))
        }
        let directories = cluster.ids.map(cluster.directory)
        let plan = try await cluster.kvctl(["recover", "plan"] + directories)
        #expect(plan.code == 0 && plan.output.contains("the others expect it at"), "\(plan)")
        #expect(plan.output.contains("--members \(members)"), "\(plan.output)")
        for directory in directories {
          let updated = try await cluster.kvctl(
            ["recover", "address", directory, "--members", members])
          #expect(updated.code == 0, "\(updated.errors)")
        }
        for id in cluster.ids { try cluster.start(id) }
        let endpoints = cluster.ids.map { Endpoint(host: cluster.host, port: UInt16(7400 + $0)) }
        let client = cluster.client(at: endpoints[0], endpoints[1], endpoints[2])
        _ = try await eventually("the membership has the new addresses") { () -> Bool? in
          guard let found = try? await client.members(), found.isCommitted else { return nil }
          return found.members.map(\.clientAddress) == endpoints.map(\.description) ? true : nil
        }
        #expect(try await client.get("a") == "kept")
        _ = try await eventually("the notes are gone") {
          directories.allSatisfy { !Directory.names(in: $0).contains("addresses") } ? true : nil
        }
        // The membership now has the new addresses, so the nodes reconnect after a restart.
        for id in cluster.ids { #expect(try await cluster.stop(id) == .exit(0)) }
        for id in cluster.ids { try cluster.start(id) }
        _ = try await eventually("they serve again") { try? await client.get("a") }
      }
    }
  }
}
