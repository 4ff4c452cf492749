import Glibc
import TestTraits
import Testing

@testable import LiveCluster

@Suite(
  "Clusters of several versions", .realTime, .realClusters, .serialized, .timeLimit(.minutes(4)))
struct MixedVersionsTests {
  /// The last release, or all that are present if it is not among them.
  static var newest: [ReleasedBinaries] {
    ReleasedBinaries.all.first { $0.description == "7fc41384" }.map { [$0] } ?? ReleasedBinaries.all
  }

  // `faultlab live` itself checks availability, data loss and final convergence.
  @Test(
    "upgrades and downgrades under load lose no acknowledged write in any version mix",
    .enabled(
      if: !ReleasedBinaries.all.isEmpty,
      "needs released programs: name their folder in QUOIN_RELEASED"),
    arguments: TestLength.choose(newest, long: ReleasedBinaries.all))
  func combinations(of release: ReleasedBinaries) async throws {
    try await FaultTestDirectory.with { directory in
      let other = try release.unpack("kvnode", into: directory.path)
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
