import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Follower catch-up")
  struct CatchUpTests {
    @Test("a follower whose log was compacted away comes back by snapshot, with the same state")
    func bySnapshot() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let follower = leader % cluster.count + 1
        #expect(try await cluster.stop(follower) == .exit(0))
        // Take three snapshots, because only the log before the newest two is deleted. Each round
        // writes more than one segment.
        for round in 1...3 {
          try await fill(cluster, "round\(round)-", megabytes: 40)
          try await cluster.takeSnapshot()
        }
        try cluster.start(follower)
        try await cluster.waitForConvergence()
        #expect(
          cluster.log(of: follower).contains("installed the leader's snapshot"),
          "it caught up by the log alone")
        #expect(try await cluster.leader() == leader, "\(cluster.log(of: leader))")
      }
    }

    @Test("a follower catches up from the leader's disk if the entries are no longer in memory")
    func fromLeaderDisk() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let follower = leader % cluster.count + 1
        #expect(try await cluster.stop(follower) == .exit(0))
        try await fill(cluster, "away", megabytes: 56)
        try cluster.start(follower)
        try await cluster.waitForConvergence()
        #expect(!cluster.log(of: follower).contains("installed the leader's snapshot"))
        #expect(try await cluster.leader() == leader, "\(cluster.log(of: leader))")
        let page = try RawConnection(cluster.endpoint(leader)).exchange(.metrics)?.text ?? ""
        let counts = page.split(separator: "\n").filter { $0.hasPrefix("quoin_recalled_entries") }
        let count = counts.last?.split(separator: " ").last.flatMap { Int($0) } ?? 0
        #expect(count >= 16, "\(counts)")
      }
    }

    @Test("pitfall 49: a follower's corrupt record is marked faulty and repaired by the leader")
    func corruptRecord() async throws {
      try await Cluster.use { cluster in
        for number in 1...50 { try await cluster.client.put("k\(number)", "some value") }
        try await cluster.waitForConvergence()
        let victim = try await cluster.leader() % cluster.count + 1
        #expect(try await cluster.stop(victim) == .exit(0))
        let entries = try await entries(of: victim, in: cluster)
        let chosen = try #require(entries.dropLast(10).last)
        // The offset is past the 64-byte record header.
        try damage(cluster.directory(victim) + "/" + chosen.segment, at: chosen.offset + 70)
        let result = try await cluster.kvctl(["wal", "verify", cluster.directory(victim)])
        #expect(result.code == 1, "\(result.output)")
        try await cluster.client.put("meanwhile", "x")
        try cluster.start(victim)
        try await cluster.waitForConvergence()
        #expect(cluster.log(of: victim).contains("is corrupt; entries"))
        // The repair is durable, so it survives a restart.
        try cluster.kill(victim)
        try cluster.start(victim)
        try await cluster.waitForConvergence()
      }
    }

    @Test("pitfall 68: a node that lost its hard state votes only after it is readmitted")
    func lostHardState() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let (victim, other) = (leader % 3 + 1, (leader + 1) % 3 + 1)
        let before = try await cluster.client.members()[NodeID(UInt64(victim))]?.disk
        #expect(try await cluster.stop(victim) == .exit(0))
        try damageHardState(of: victim, cluster)
        // Without a leader, the new disk incarnation is not admitted, so its vote does not count.
        try cluster.kill(leader)
        try cluster.start(victim)
        let minorityClient = cluster.client(
          at: cluster.endpoint(other), cluster.endpoint(victim), deadline: .seconds(3))
        await #expect(throws: ClientError.self) { try await minorityClient.put("b", "2") }
        #expect(cluster.log(of: victim).contains("the hard state (term and vote)"))
        try cluster.start(leader)
        try await cluster.client.put("c", "3")
        _ = try await eventually("the cluster takes the new disk in") { () -> Bool? in
          let now = try? await cluster.client.members()[NodeID(UInt64(victim))]?.disk
          return now != nil && now != before ? true : nil
        }
        try await cluster.waitForMember(victim, as: .voter)
        try await cluster.waitForConvergence()
      }
    }

    private func damageHardState(of node: Int, _ cluster: Cluster) throws {
      let hardState = cluster.directory(node) + "/ballot"
      for copy in [0, 4096] { try damage(hardState, at: copy + 20) }
    }

    private func fill(_ cluster: Cluster, _ prefix: String, megabytes: Int) async throws {
      var value = IncompressibleData.megabyte
      for number in 0..<megabytes {
        value[0] = UInt8(number)
        let key = Array("\(prefix)\(number % 4)".utf8)
        try await cluster.client.put(key[...], value[...], ifUnknown: .sendAgain)
      }
    }

    private func damage(_ path: String, at offset: Int) throws {
      let before = TextFile.bytes(of: path)[offset]
      try TestDirectory.write([before ^ 0x5a], to: path, at: offset)
    }

    private func entries(
      of id: Int, in cluster: Cluster
    ) async throws -> [(segment: String, offset: Int)] {
      let dump = try await cluster.kvctl(["wal", "dump", "-o", "json", cluster.directory(id)])
      #expect(dump.code == 0, "\(dump.errors)")
      return dump.output.split(separator: "\n").compactMap { line in
        let document = JSONFields(line)
        guard document["kind"] == "entry", let segment = document["segment"],
          let offset = document["offset"].flatMap({ Int($0) })
        else { return nil }
        return (segment, offset)
      }
    }
  }
}
