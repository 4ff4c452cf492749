import ClientProtocol
import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Clean-up jobs in the data directories of running nodes")
  struct DeletedFilesTests {
    @Test(
      "all nodes write their files again, report that, and keep the data across a kill",
      arguments: [
        "find c -name '*.log' -path '*/wal/*' -delete", "rm -rf c/n?", "truncate -s 0 c/n?/wal/*",
      ])
    func rewritten(job: String) async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("before", "1")
        try await cluster.shell(job)
        try await cluster.client.put("during", "2")
        for id in cluster.ids {
          _ = try await eventually("node \(id) reports the rewrite") {
            await cluster.status(id)?.condition(.filesRewritten)
          }
        }
        try await cluster.client.put("after", "3")
        cluster.killAll()
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.waitUntilServing()
        #expect(try await cluster.readAll("") == ["before": "1", "during": "2", "after": "3"])
      }
    }

    @Test(
      "a node that is stopped right after the job writes its files first",
      arguments: ["rm -r c/n1/*", "truncate -s 0 c/n1/wal/*.log"])
    func stopped(job: String) async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("before", "1")
        try await cluster.shell(job)
        #expect(try await cluster.stop(1) == .exit(0))
        try cluster.start(1)
        try await cluster.waitUntilServing()
        #expect(try await cluster.client.get("before") == "1")
      }
    }

    @Test("a node whose path leads to another directory stops, and writes nothing there")
    func displaced() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.shell("mv c/n1 elsewhere; mkdir c/n1")
        _ = try await eventually("the node stops") {
          cluster.log(of: 1).contains("unmounted, hidden or moved") ? true : nil
        }
        #expect(try await cluster.stop(1) != .exit(0))
        try await cluster.shell("rmdir c/n1")
      }
    }
  }
}

extension Cluster {
  /// Unlike `expectScript`, this leaves the nodes running.
  fileprivate func shell(_ command: String) async throws {
    let result = try await run("/bin/bash", ["-ec", "cd \(scratch.path); \(command)"])
    #expect(result.code == 0, "\(result.errors)")
  }
}
