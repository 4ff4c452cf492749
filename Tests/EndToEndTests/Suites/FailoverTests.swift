import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

extension EndToEnd {
  @Suite("Failover after crashes")
  struct FailoverTests {
    @Test("after kill -9 of the leader, writes through the VIP continue and none is lost")
    func leader() async throws {
      try await Cluster.use { cluster in
        let clients = (1...4).map { _ in
          cluster.client(at: cluster.vip, deadline: .seconds(2), replyTimeout: .milliseconds(700))
        }
        let results = try await WriteWorkload.run(clients, prefix: "w") { writers in
          for _ in 1...TestLength.choose(1, long: 4) {
            try await writers.waitForProgress(by: 100)
            let leader = try await cluster.leader()
            try cluster.kill(leader)
            try await writers.waitForProgress(by: 100)
            try cluster.start(leader)
            try await cluster.waitForConvergence([leader])
          }
        }
        try await results.verify(on: cluster, prefix: "w")
        try await cluster.waitForConvergence()
      }
    }

    @Test("pitfall 63: the new VIP holder serves its first request")
    func firstRequest() async throws {
      try await Cluster.use { cluster in
        for round in 1...TestLength.choose(1, long: 4) {
          let leader = try await cluster.leader()
          try cluster.kill(leader)
          let response = try await eventually("the address answers") { () -> RawConnection.Reply? in
            guard let connection = try? RawConnection(cluster.vip) else { return nil }
            return try connection.exchange(.put("first\(round)", "x"))
          }
          #expect(response.status == 200, "\(response.text)")
          try cluster.start(leader)
          try await cluster.waitForConvergence()
        }
      }
    }

    @Test("pitfall 57: kill -9 of all at once under load: nothing acknowledged is lost")
    func allNodes() async throws {
      try await Cluster.use { cluster in
        let results = try await WriteWorkload.run(
          [cluster.client] + cluster.ids.map { cluster.client(at: cluster.endpoint($0)) },
          prefix: "a"
        ) { writers in
          for _ in 1...TestLength.choose(1, long: 5) {
            try await writers.waitForProgress(by: 150)
            let before = writers.results.maxRevision
            cluster.killAll()
            for id in cluster.ids { try cluster.start(id) }
            let after = try await cluster.waitUntilServing()
            #expect(after.revision >= before, "the revision went back")
          }
          try await writers.waitForProgress(by: 50)
        }
        try await results.verify(on: cluster, prefix: "a")
        try await cluster.waitForConvergence()
      }
    }

    @Test("pitfall 12: one node alone loses nothing that it acknowledged")
    func singleNode() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let results = try await WriteWorkload.run([cluster.client, cluster.client], prefix: "s") {
          for _ in 1...TestLength.choose(1, long: 3) {
            try await $0.waitForProgress(by: 100)
            try cluster.kill(1)
            try cluster.start(1)
          }
          try await $0.waitForProgress(by: 10)
        }
        try await results.verify(on: cluster, prefix: "s")
      }
    }
  }
}
