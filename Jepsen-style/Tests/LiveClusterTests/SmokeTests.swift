import TestTraits
import Testing

@testable import LiveCluster

/// Real processes for some seconds.
@Suite("A short live run", .realTime, .realClusters, .serialized, .timeLimit(.minutes(3)))
struct SmokeTests {
  @Test("on loopback: nothing lost, every fault took effect, and the folder is complete")
  func proxy() async throws {
    try await run(["--network", "proxy", "--nemesis", "kill,pause,partition"])
  }

  @Test(
    "in namespaces: the same",
    .enabled(if: NamespaceNetwork.obstacle == nil, "needs root, ip and nft"))
  func namespaces() async throws {
    try await run(["--network", "netns", "--nemesis", "kill,partition"])
  }

  @Test(
    "one command makes several runs in namespaces",
    .enabled(if: NamespaceNetwork.obstacle == nil, "needs root, ip and nft"))
  func namespacesTwice() async throws {
    try await LiveFolder.with { folder in
      let log = try await folder.live([
        "--network", "netns", "--nemesis", "kill", "--workload", "register,counter", "--seconds",
        "8",
      ])
      #expect(log.contains("2 of 2 runs passed"), "\(log)")
    }
  }

  // libfaketime and jemalloc once waited for each other before kvnode's first line.
  @Test(
    "with bent clocks: the same",
    .enabled(if: FakeClock.obstacle == nil, "needs libfaketime"))
  func clocks() async throws {
    try await run(["--network", "proxy", "--nemesis", "clock"])
  }

  private func run(_ arguments: [String]) async throws {
    try await LiveFolder.with { folder in
      try await folder.live(["--workload", "append", "--seconds", "12"] + arguments)
      let report = folder.path + "/report"
      let files = Folder.names(in: report).filter { $0 != "nodes" && $0 != "etcd-history.ndjson" }
      #expect(
        files == [
          "faults.ndjson", "history.ndjson", "timeline.svg", "verdict.json", "verdict.txt",
        ])
      let verdict = TextFile.read(report + "/verdict.txt")
      #expect(verdict.contains("\nTLS and authentication"))
      #expect(verdict.contains("etcdctl succeeded") == (EtcdClients.obstacle == nil))
      #expect(TextFile.read(report + "/timeline.svg").hasSuffix("</svg>\n"))
    }
  }
}
