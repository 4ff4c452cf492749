import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Lost disks")
  struct LostDiskTests {
    @Test("pitfall 3: losing each disk in turn under load needs no operator and loses no write")
    func inTurn() async throws {
      try await Cluster.use { cluster in
        let clients = cluster.ids.map { cluster.client(at: cluster.endpoint($0)) }
        let results = try await WriteWorkload.run(clients + [cluster.client], prefix: "d") {
          writers in
          for id in cluster.ids {
            try await writers.waitForProgress(by: 50)
            let before = try await cluster.client.members()[NodeID(UInt64(id))]?.disk
            try cluster.kill(id)
            cluster.wipe(id)
            try cluster.start(id)
            _ = try await eventually("the cluster takes the new disk in") { () -> Bool? in
              let now = try? await cluster.client.members()[NodeID(UInt64(id))]?.disk
              return now != nil && now != before ? true : nil
            }
            try await cluster.waitForMember(id, as: .voter)
          }
          try await writers.waitForProgress(by: 50)
        }
        try await results.verify(on: cluster, prefix: "d")
        try await cluster.waitForConvergence()
        try await cluster.waitForFaultTolerance(1)
      }
    }

    @Test("pitfall 71: a follower's directory is rolled back while the leader stays the same")
    func rolledBackDisk() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let (victim, other) = (leader % 3 + 1, (leader + 1) % 3 + 1)
        let term = try await cluster.client.status().term
        try await cluster.client.put("before", "1")
        #expect(try await cluster.stop(victim) == .exit(0))
        let copy = cluster.scratch.path + "/copy"
        mkdir(copy, 0o700)
        try Directory.copyContents(of: cluster.directory(victim), to: copy)
        try cluster.start(victim)
        for number in 1...5 { try await cluster.client.put("after\(number)", "2") }
        // A follower can apply entries before it has synced and acknowledged them.
        _ = try await eventually("node \(victim) has acknowledged everything") {
          let members = try? await cluster.client(at: cluster.endpoint(leader)).members().members
          return members?.contains { $0.id.number == victim && $0.lag == 0 } == true ? true : nil
        }
        #expect(try await cluster.stop(victim) == .exit(0))
        cluster.wipe(victim)
        try Directory.copyContents(of: copy, to: cluster.directory(victim))
        try cluster.start(victim)
        _ = try await eventually("node \(victim) finds out") {
          cluster.log(of: victim).contains("has lost acknowledged entries") ? true : nil
        }
        _ = try await eventually("one more may fail") {
          try? await cluster.faultTolerance() == 1 ? true : nil
        }
        try await cluster.waitForConvergence()
        #expect(try await cluster.client.status().term == term)
        // Verify that the cluster really tolerates another failure.
        try cluster.kill(other)
        try await cluster.client.put("last", "3")
        #expect(try await cluster.client.get("after5") == "2")
      }
    }

    @Test("a lost disk comes back by snapshot when the log no longer reaches back")
    func bySnapshot() async throws {
      try await Cluster.use { cluster in
        let victim = try await cluster.leader() % cluster.count + 1
        for round in 1...3 {
          for number in 1...40 {
            let key = Array("r\(round)-\(number)".utf8)
            try await cluster.client.put(key[...], IncompressibleData.megabyte[...])
          }
          try await cluster.takeSnapshot()
        }
        try cluster.kill(victim)
        cluster.wipe(victim)
        try cluster.start(victim)
        _ = try await eventually("node \(victim) continues from a snapshot") {
          cluster.log(of: victim).contains("installed the leader's snapshot") ? true : nil
        }
        try await cluster.waitForMember(victim, as: .voter)
        try await cluster.waitForConvergence()
      }
    }

    @Test("pitfall 3: a disk that lost its data does not vote: without a leader it only waits")
    func noVote() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let (wiped, other) = (leader % 3 + 1, (leader + 1) % 3 + 1)
        try await cluster.client.put("kept", "by the leader and the wiped one")
        try cluster.kill(wiped)
        try cluster.kill(leader)
        cluster.wipe(wiped)
        try cluster.start(wiped)
        let client = cluster.client(at: cluster.endpoint(other), deadline: .seconds(3))
        await #expect(throws: ClientError.self) { try await client.put("k", "v") }
        let found = try await cluster.client(at: cluster.endpoint(wiped)).node()
        #expect(found.cluster == nil, "the disk was formatted without a leader")
        try cluster.start(leader)
        try await cluster.waitForMember(wiped, as: .voter)
        #expect(try await cluster.client.get("kept") == "by the leader and the wiped one")
      }
    }

    @Test("pitfall 69: a cluster that lost most of its disks refuses to serve and names the remedy")
    func majority() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("k", "v")
        try await cluster.waitForConvergence()
        cluster.killAll()
        for id in 1...2 { cluster.wipe(id) }
        for id in cluster.ids { try cluster.start(id) }
        for id in 1...2 {
          let reply = try await eventually("node \(id) answers") { () -> RawConnection.Reply? in
            guard let connection = try? RawConnection(cluster.endpoint(id)) else { return nil }
            return try connection.exchange(.put("k", "w"))
          }
          #expect(reply.status == 503)
          #expect(reply.text.contains("kvctl recover plan"))
        }
        let last = cluster.client(at: cluster.endpoint(3), deadline: .seconds(2))
        await #expect(throws: ClientError.self) { try await last.put("k", "w") }
        for id in 1...2 {
          let found = try await cluster.client(at: cluster.endpoint(id)).node()
          #expect(found.cluster == nil, "node \(id) was formatted without a quorum")
        }
      }
    }

    @Test("a removed node that comes back on its old disk is told so, and may be added again")
    func removedComesBack() async throws {
      try await Cluster.use { cluster in
        let victim = try await cluster.leader() % cluster.count + 1
        #expect(try await cluster.stop(victim) == .exit(0))
        #expect(try await cluster.ctl("member", "remove", "\(victim)").code == 0)
        try cluster.start(victim)
        _ = try await eventually("it hears that it was removed") {
          cluster.log(of: victim).contains("was removed from the cluster") ? true : nil
        }
        let added = try await cluster.addMember(victim)
        #expect(added.code == 0, "\(added.errors)")
        try await cluster.waitForConvergence()
      }
    }
  }
}
