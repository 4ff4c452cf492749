import ClusterHarness
import Glibc
import Testing

extension EndToEnd {
  @Suite("kvnode as a process")
  struct NodeProcessTests {
    @Test("a fatal signal logs a backtrace, and still ends the process")
    func crash() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        _ = try await cluster.waitUntilServing()
        try cluster.signal(1, SIGABRT)
        #expect(try await cluster.process(1).waitForExit() == .signal(SIGABRT))
        #expect(cluster.log(of: 1).contains(/fatal signal; backtrace:\n.*kvnode\(/))
      }
    }

    @Test("the descriptor table has its final size before clients connect")
    func descriptorTable() async throws {
      var limit = rlimit()
      try #require(getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0)
      let needed = min(16_384, Int(clamping: limit.rlim_max))
      try await Cluster.use(nodes: 1) { cluster in
        _ = try await cluster.waitUntilServing()
        let status = TextFile.read("/proc/\(try cluster.process(1).pid)/status")
        let size = status.firstMatch(of: /FDSize:\s+(\d+)/).flatMap { Int($0.1) }
        #expect(size ?? 0 >= needed)
      }
    }
  }
}
