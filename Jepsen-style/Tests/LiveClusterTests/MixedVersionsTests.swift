import Glibc
import TestTraits
import Testing

@testable import LiveCluster

@Suite(
  "Clusters of several versions", .realTime, .realClusters, .serialized, .timeLimit(.minutes(4)))
struct MixedVersionsTests {
  // What is served, lost and equal at the end is judged by the run itself.
  @Test(
    "in all mixtures with a release, up and down under load, nothing acknowledged is lost",
    .enabled(
      if: !Released.all.isEmpty,
      "needs released programs: name their folder in QUOIN_RELEASED"),
    arguments: Released.all)
  func mixtures(of release: Released) async throws {
    try await LiveFolder.with { folder in
      let other = try release.unpack("kvnode", into: folder.path)
      let log = try await folder.live([
        "--workload", "append", "--nemesis", "version", "--other-kvnode", other, "--seconds", "40",
      ])
      let faults = TextFile.read(folder.path + "/report/faults.ndjson")
      // Three nodes: none, each alone, each pair, and all of them ran the release.
      for mixture in ["n1", "n2", "n3", "n1 n2", "n1 n3", "n2 n3", "n1 n2 n3"] {
        #expect(faults.contains("\"\(mixture) ran the other version"), "\(log)")
      }
    }
  }
}
