import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Disk corruption")
  struct DiskFaultTests {
    /// Fills the cluster and takes snapshots until the start of the log is deleted. Returns the
    /// keys and values written after the last snapshot.
    private func fillAndCompact(_ cluster: Cluster) async throws -> [String: String] {
      var value = IncompressibleData.megabyte
      for round in 1...3 {
        for number in 0..<40 {
          value[0] = UInt8(number)
          let key = Array("round\(round)-\(number % 4)".utf8)
          try await cluster.client.put(key[...], value[...], ifUnknown: .sendAgain)
        }
        try await cluster.takeSnapshot()
        try await cluster.waitForConvergence()
      }
      // Both retained snapshots must be identical on all nodes.
      for _ in 0..<2 { try await snapshotEverywhere(cluster) }
      var acknowledged: [String: String] = [:]
      for number in 1...60 {
        acknowledged["kept\(number)"] = "value \(number)"
        try await cluster.client.put("kept\(number)", "value \(number)")
      }
      try await cluster.waitForConvergence()
      return acknowledged
    }

    /// Takes snapshots until all nodes have the same newest one. A node that is still writing its
    /// previous snapshot skips a snapshot mark, so one attempt may not be enough.
    private func snapshotEverywhere(_ cluster: Cluster) async throws {
      for _ in 0..<8 {
        try await cluster.takeSnapshot()
        try await cluster.waitForConvergence()
        let isSame = try? await eventually("all nodes have the same newest", within: .seconds(10)) {
          var newest: Set<LogIndex> = []
          for node in cluster.ids {
            guard let state = await cluster.status(node) else { return nil as Bool? }
            newest.insert(state.snapshotIndex)
          }
          return newest.count == 1 ? true : nil
        }
        if isSame != nil { return }
      }
      Issue.record("eight marks, and the nodes' newest snapshots still differ")
    }

    @Test("pitfall 50: corrupt logs and snapshots on a minority are repaired without loss")
    func minority() async throws {
      try await Cluster.use { cluster in
        let acknowledged = try await fillAndCompact(cluster)
        let victim = try await cluster.leader() % 3 + 1
        #expect(try await cluster.stop(victim) == .exit(0))
        let corruptor = DiskCorruptor(cluster: cluster, node: victim)
        #expect(try await corruptor.corruptRecords(newest: 60) { $0 % 3 == 0 } > 5)
        #expect(try corruptor.corruptSnapshots { _ in true } == 2)
        try cluster.start(victim)
        try await cluster.waitForConvergence()
        #expect(cluster.log(of: victim).contains("no usable older one"))
        #expect(try await cluster.readAll("kept") == acknowledged)
        // The repair is durable: the next start reports no corruption.
        #expect(try await cluster.stop(victim) == .exit(0))
        let logLength = cluster.log(of: victim).count
        try cluster.start(victim)
        try await cluster.waitForConvergence()
        let newOutput = String(cluster.log(of: victim).dropFirst(logLength))
        #expect(!newOutput.contains("no usable older one"))
      }
    }

    @Test("pitfall 50: corruption on all nodes loses nothing if each chunk has one intact copy")
    func staggeredCorruption() async throws {
      try await Cluster.use { cluster in
        let acknowledged = try await fillAndCompact(cluster)
        // Entries that a leader appends during shutdown are missing on nodes that stopped earlier.
        // Corrupting them could destroy the last copy.
        let shared = try #require(await cluster.status(1)?.lastIndex.number)
        for node in cluster.ids { #expect(try await cluster.stop(node) == .exit(0)) }
        for node in cluster.ids {
          let corruptor = DiskCorruptor(cluster: cluster, node: node)
          // Each third of the file is intact on one node. The boundaries are intact on all nodes.
          try corruptor.corruptSnapshots { fraction in
            let (third, rest) = (Int(fraction * 3), fraction * 3 - Double(Int(fraction * 3)))
            return third != node - 1 && (0.25...0.75).contains(rest)
          }
          _ = try await corruptor.corruptRecords(newest: 50) {
            $0 <= shared && ($0 / 10) % 3 != node - 1
          }
        }
        for node in cluster.ids { try cluster.start(node) }
        try await cluster.waitForConvergence()
        #expect(try await cluster.readAll("kept") == acknowledged)
        let logs = cluster.ids.map { cluster.log(of: $0) }
        #expect(logs.contains { $0.contains("repaired the snapshot") })
      }
    }
  }
}
