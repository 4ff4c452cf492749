import BinaryCodec
import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Full disks", .enabled(if: TmpfsDisk.isSupported, "only root may mount a small disk"))
  struct FullDiskTests {
    @Test("pitfall 51: a follower without space is left behind, and recovers when space returns")
    func follower() async throws {
      try await onSmallDisk { cluster, disk in
        if try await cluster.leader() == 1 { try await cluster.makeLeader(2) }
        let results = try await fill(cluster, "f")
        #expect(results.failures.isEmpty, "\(results.failures)")
        try await waitForDiskFull(cluster)
        try disk.grow()
        try await cluster.waitForConvergence()
      }
    }

    @Test("pitfall 51: a leader without space rejects writes or hands over, and loses nothing")
    func leader() async throws {
      try await onSmallDisk { cluster, disk in
        try await cluster.makeLeader(1)
        let results = try await fill(cluster, "l")
        for error in results.failures {
          #expect(error.code == .diskFull || error.outcome == .unknown, "\(error)")
        }
        try disk.grow()
        _ = try await eventually("writes are taken again") {
          try? await cluster.client.put("afterwards", "x", ifUnknown: .sendAgain)
        }
        for (key, size) in results.acknowledged {
          let found = try await cluster.client.get(Array(key.utf8)[...])
          #expect(found?.value.count == size, "\(key) was acknowledged")
        }
        try await cluster.waitForConvergence()
      }
    }

    @Test("with every disk full, the survivors of the leader elect another and serve reads")
    func election() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.create()
        let disks = try cluster.ids.map { try TmpfsDisk(at: cluster.directory($0), megabytes: 140) }
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.waitUntilServing()
        defer { for id in cluster.ids { try? cluster.kill(id) } }
        let results = try await fill(cluster, "e")
        #expect(results.failures.count == 3)
        // Small entries would still fit where a large one did not.
        for _ in 0..<2 { _ = try? await cluster.client.put("small", "x") }
        try cluster.kill(try await cluster.leader())
        let found = try await eventually("a linearizable read") {
          try? await cluster.client.get(Array("e1".utf8)[...])
        }
        #expect(found.value.count == results.acknowledged["e1"])
        for id in cluster.ids { try? cluster.kill(id) }
        withExtendedLifetime(disks) {}
      }
    }

    @Test(
      "with every disk full, a renewed lease survives and a snapshot is saved", arguments: [1, 3])
    func leaseAndSnapshot(nodes: Int) async throws {
      try await Cluster.use(nodes: nodes, starting: false) { cluster in
        try await cluster.create()
        let disks = try cluster.ids.map { try TmpfsDisk(at: cluster.directory($0), megabytes: 140) }
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.waitUntilServing()
        defer { for id in cluster.ids { try? cluster.kill(id) } }
        let node = cluster.endpoint(1)
        @Sendable func post(_ path: String, _ body: String) throws -> String {
          try RawConnection(node).exchange(.post("/v3/" + path, body))?.text ?? ""
        }
        _ = try post("lease/grant", #"{"ID":7,"TTL":6}"#)
        let holder = Task {
          while (try? await Task.sleep(for: .milliseconds(500))) != nil {
            _ = try? post("lease/keepalive", #"{"ID":7}"#)
          }
        }
        defer { holder.cancel() }
        _ = try await fill(cluster, "s")
        let fullSince = ContinuousClock.now
        try await waitForDiskFull(cluster)
        let file = cluster.scratch.path + "/full.snap"
        let saved = try await cluster.ctl("snapshot", "save", file, "--timeout", "10s")
        #expect(saved.code == 0 && saved.errors.contains("is full"), "\(saved)")
        #expect(try await cluster.kvctl(["snapshot", "verify", file]).code == 0)
        let savedOnNode = try await cluster.ctl("snapshot", "save", "--timeout", "10s")
        #expect(savedOnNode.code != 0 && savedOnNode.errors.contains("is full"), "\(savedOnNode)")
        // The outage has to be longer than the lease.
        try await Task.sleep(until: fullSince + .seconds(7))
        for disk in disks { try disk.grow() }
        _ = try await eventually("writes are taken again") {
          try? await cluster.client.put("afterwards", "x", ifUnknown: .sendAgain)
        }
        #expect(try post("lease/timetolive", #"{"ID":7}"#).contains(#""grantedTTL":"6""#))
        for id in cluster.ids { try? cluster.kill(id) }
      }
    }

    private func waitForDiskFull(_ cluster: Cluster) async throws {
      _ = try await eventually("node 1 says that its disk is full") {
        let connection = try RawConnection(cluster.endpoint(1))
        let page = try connection.exchange(.metrics)
        return page?.text.contains("quoin_disk_full 1") == true ? true : nil
      }
    }

    private struct WriteResults {
      var acknowledged: [String: Int] = [:]
      var failures: [ClientError] = []
    }

    private func onSmallDisk(_ body: (Cluster, TmpfsDisk) async throws -> Void) async throws {
      try await Cluster.use(starting: false) { cluster in
        // One segment and the reserve fit, a second segment does not.
        try await cluster.create()
        let disk = try TmpfsDisk(at: cluster.directory(1), megabytes: 140)
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.waitUntilServing()
        defer { for id in cluster.ids { try? cluster.kill(id) } }
        try await body(cluster, disk)
        for id in cluster.ids { try cluster.kill(id) }
        withExtendedLifetime(disk) {}
      }
    }

    // Writes more data than one segment and the disk reserve can hold.
    private func fill(_ cluster: Cluster, _ prefix: String) async throws -> WriteResults {
      var results = WriteResults()
      let client = cluster.client(
        at: cluster.vip, cluster.endpoint(1), cluster.endpoint(2), deadline: .seconds(4))
      var value = IncompressibleData.megabyte
      for number in 0..<160 where results.failures.count < 3 {
        value[0] = UInt8(number)
        let key = "\(prefix)\(number)"
        do throws(ClientError) {
          try await client.put(Array(key.utf8)[...], value[...])
          results.acknowledged[key] = value.count
        } catch {
          results.failures.append(error)
        }
      }
      return results
    }
  }
}
