import TestTraits
import Testing

@testable import LiveCluster

/// Runs short fault tests against real node processes.
@Suite("A short live run", .realTime, .realClusters, .serialized, .timeLimit(.minutes(3)))
struct SmokeTests {
  @Test("on loopback: nothing is lost, every fault takes effect, and the report is complete")
  func proxy() async throws {
    try await run(["--network", "proxy", "--nemesis", "kill,pause,partition"])
  }

  @Test(
    "a run in network namespaces passes, with etcd's client too",
    .enabled(if: EtcdctlWorkload.unavailableReason == nil, "needs etcdctl"),
    .enabled(if: NamespaceNetwork.unavailableReason == nil, "needs root, ip and nft"))
  func namespaces() async throws {
    try await run(["--network", "netns", "--nemesis", "kill,partition"])
  }

  @Test(
    "one command makes several runs in namespaces",
    .enabled(if: NamespaceNetwork.unavailableReason == nil, "needs root, ip and nft"))
  func namespacesTwice() async throws {
    try await FaultTestDirectory.with { directory in
      let log = try await directory.runFaultTest([
        "--network", "netns", "--nemesis", "kill", "--workload", "register,counter", "--seconds",
        "8",
      ])
      #expect(log.contains("2 of 2 runs passed"), "\(log)")
    }
  }

  // Regression test: libfaketime and jemalloc once deadlocked before kvnode's main function ran.
  @Test(
    "a run with clock faults passes",
    .enabled(if: FakeClock.unavailableReason == nil, "needs libfaketime"))
  func clocks() async throws {
    try await run(["--network", "proxy", "--nemesis", "clock"])
  }

  private func run(_ arguments: [String]) async throws {
    try await FaultTestDirectory.with { directory in
      try await directory.runFaultTest(["--workload", "append", "--seconds", "12"] + arguments)
      let report = directory.path + "/report"
      let files = Directory.names(in: report).filter {
        $0 != "nodes" && $0 != "etcd-history.ndjson"
      }
      #expect(
        files == [
          "faults.ndjson", "history.ndjson", "timeline.svg", "verdict.json", "verdict.txt",
        ])
      let verdict = TextFile.read(report + "/verdict.txt")
      #expect(verdict.contains("\nTLS and authentication"))
      #expect(TextFile.read(report + "/timeline.svg").hasSuffix("</svg>\n"))
      #expect(verdict.contains("etcdctl succeeded") == (EtcdctlWorkload.unavailableReason == nil))
    }
  }
}
