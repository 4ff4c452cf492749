import TestTraits
import Testing

@testable import LiveCluster

@Suite(
  "Clusters of several versions", .realTime, .realClusters, .serialized, .timeLimit(.minutes(4)))
struct MixedVersionsTests {
  // `faultlab live` itself checks availability, data loss and final convergence.
  @Test(
    "upgrades and downgrades under load lose no acknowledged write in any version mix",
    ReleasedBinaries.arePresent)
  func combinations() async throws {
    try await FaultTestDirectory.with { directory in
      let other = directory.path + "/released-kvnode"
      // This needs several seconds of processor time, which it shares with other tests.
      _ = try ExternalCommand.run(
        [
          "sh", "-c", #"xz --decompress --stdout "$0" >"$1" && chmod 755 "$1""#,
          ReleasedBinaries.archive(of: "kvnode"), other,
        ], timeoutSeconds: 120)
      let log = try await directory.runFaultTest([
        "--workload", "append", "--nemesis", "version", "--other-kvnode", other, "--seconds", "40",
      ])
      let faults = TextFile.read(directory.path + "/report/faults.ndjson")
      // Every non-empty subset of the three nodes must have run the released version.
      for combination in ["n1", "n2", "n3", "n1 n2", "n1 n3", "n2 n3", "n1 n2 n3"] {
        #expect(faults.contains("\"\(combination) ran the other version"), "\(log)")
      }
    }
  }
}
