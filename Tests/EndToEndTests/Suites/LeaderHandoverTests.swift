import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

extension EndToEnd {
  @Suite("Leader handover")
  struct LeaderHandoverTests {
    @Test("SIGTERM hands over first: no write at another node fails")
    func terminate() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let others = cluster.ids.filter { $0 != leader }
        let clients = (others + others).map { cluster.client(at: cluster.endpoint($0)) }
        let results = try await WriteWorkload.run(clients, prefix: "t") { writers in
          try await writers.waitForProgress(by: 200)
          #expect(try await cluster.stop(leader) == .exit(0))
          try await writers.waitForProgress(by: 200)
        }
        for error in results.errors { Issue.record("the stop failed a write: \(error)") }
        try await results.verify(on: cluster, prefix: "t")
        #expect(try await cluster.leader() != leader)
        #expect(cluster.log(of: leader).contains("handing over"))
      }
    }

    @Test("repeated clean stops leave the data directory intact")
    func intactAfterStop() async throws {
      try await Cluster.use { cluster in
        for _ in 1...TestLength.choose(2, long: 3) {
          for id in cluster.ids { try cluster.signal(id, SIGTERM) }
          for id in cluster.ids {
            #expect(try await cluster.process(id).waitForExit() == .exit(0))
          }
          for id in cluster.ids {
            let verified = try await cluster.kvctl(["wal", "verify", cluster.directory(id)])
            #expect(verified.code == 0, "\(verified.output)\(verified.errors)")
          }
          for id in cluster.ids { try cluster.start(id) }
          try await cluster.waitUntilServing()
        }
      }
    }

    @Test("pitfall 44: kvctl transfers leadership to each node under write load")
    func transfer() async throws {
      try await Cluster.use { cluster in
        let results = try await WriteWorkload.run(
          cluster.ids.map { cluster.client(at: cluster.endpoint($0)) }, prefix: "m"
        ) { writers in
          // A transfer fails if a sync outlasts the election timeout. One such stall is plausible.
          var mayRepeat = true
          for _ in 1...TestLength.choose(1, long: 2) {
            for id in cluster.ids {
              try await writers.waitForProgress(by: 30)
              var moved = try await cluster.ctl("leader", "move", "--to", "\(id)")
              if mayRepeat, moved.errors.contains("transfer_failed") {
                mayRepeat = false
                moved = try await cluster.ctl("leader", "move", "--to", "\(id)")
              }
              #expect(moved.code == 0, "\(moved.errors)")
              let shown = try await cluster.ctl("leader", "show")
              #expect(shown.output.hasPrefix("n\(id) "), "\(shown.output)\(shown.errors)")
              try await writers.waitForProgress(by: 30)
            }
          }
        }
        for error in results.unknown { Issue.record("a transfer left a write unknown: \(error)") }
        try await results.verify(on: cluster, prefix: "m")
        try await cluster.waitForConvergence()
      }
    }

    @Test("a drain ends when another node leads, and fails if none can")
    func drain() async throws {
      try await Cluster.use { cluster in
        var drained: [Int] = []
        for _ in 1...2 {
          let leader = try await cluster.leader()
          let run = try await cluster.ctl("node", "drain", "\(leader)")
          #expect(run.code == 0, "\(run.errors)")
          drained.append(leader)
          #expect(await cluster.status(leader)?.role != .leader)
        }
        let last = 6 - drained.reduce(0, +)
        try await cluster.makeLeader(last)
        let run = try await cluster.ctl("node", "drain", "\(last)", "--timeout", "2s")
        #expect(run.code == 1 && run.errors.contains("no other node has become the leader"))
      }
    }

    @Test("a drain of the only voter succeeds with a warning")
    func drainOnlyVoter() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let run = try await cluster.ctl("node", "drain", "1")
        #expect(run.code == 0 && run.errors.contains("it remains the leader"), "\(run.errors)")
      }
    }

    @Test("a transfer to a dead node fails, says so, and the leader goes on")
    func transferToDeadNode() async throws {
      try await Cluster.use { cluster in
        let leader = try await cluster.leader()
        let dead = leader % cluster.count + 1
        try cluster.kill(dead)
        let moved = try await cluster.ctl("leader", "move", "--to", "\(dead)")
        #expect(moved.code == 1 && moved.errors.contains("is unreachable"), "\(moved.errors)")
        #expect(moved.hasOneErrorLine, "\(moved.errors)")
        try await cluster.client.put("after", "x")
      }
    }
  }
}
