import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("The memory limit")
  struct MemoryLimitTests {
    @Test("the peak memory of a nearly empty node stays below the size of a log segment")
    func nearlyEmpty() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("a", "1")
        let status = TextFile.read("/proc/\(try cluster.process(1).pid)/status")
        let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") })
        let kibibytes = try #require(Int(line.filter(\.isNumber)))
        #expect(kibibytes < 64 << 10)
      }
    }

    @Test("compact says that it has discarded nothing, also after an earlier compaction")
    func discardsNothing() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for key in ["a", "b"] { try await cluster.client.put(key, "1") }
        #expect(try await cluster.ctl("compact").errors.contains("nothing was discarded"))
        #expect(try await cluster.ctl("compact", "--keep", "1").errors.isEmpty)
        #expect(try await cluster.ctl("compact").errors.contains("nothing was discarded"))
      }
    }

    @Test("compact --keep 1 frees the last deletion's keys only if the leader stays at its limit")
    func staysFull() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for key in ["a", "b"] { try await cluster.client.put(key, "1") }
        try await cluster.client.delete("a")
        #expect(try await cluster.ctl("compact", "--keep", "1").output.hasSuffix("revision 4\n"))
        try cluster.start(1, ["--memory-limit", "1MiB"])
        _ = try await eventually("the leader is at its limit") {
          (try? await cluster.client.status())?.nodes.first { $0.isOutOfSpace }
        }
        let full = try await cluster.ctl("compact", "--keep", "1")
        #expect(
          full.output.hasSuffix("revision 5\n") && full.errors.contains("still at its memory"))
        #expect(try await cluster.readAll("b") == ["b": "1"])
      }
    }
  }
}
