import TestTraits
import Testing

@testable import LiveCluster

/// `scripts/test hosts` runs 200 faults, including those that need systemd.
@Suite(
  "Addresses on shared hosts", .realTime, .realClusters, .serialized, .timeLimit(.minutes(6)),
  .enabled(if: NamespaceTestCluster.unavailableReason == nil, "needs root, ip, nft and setpriv"))
struct HostFaultTests {
  @Test("one host fault of each kind breaks no property")
  func eachKind() async throws {
    let count = InterferenceKind.allCases.count { !$0.needsSystemd }
    try await run(
      "--faults \(count) --seed 1", exitsWith: 0, printing: "\(count) faults, 0 violations")
  }

  @Test("negative control: a hung guard without a fence is caught with two holders")
  func negativeControl() async throws {
    // This seed hangs the guard of the VIP's holder.
    try await run(
      "--faults 1 --seed 2 --only hang-guard --negative-control", exitsWith: 1,
      printing: "VIOLATION of Exclusive")
  }

  private func run(_ options: String, exitsWith code: Int32, printing text: String) async throws {
    try await FaultTestDirectory.with(onDisk: false) { directory in
      let process = try ChildProcess(
        [
          try ExecutablePaths.find().path("faultlab"), "addresses", "hosts", "--data",
          directory.path,
        ]
          + options.split(separator: " ").map(String.init), log: directory.path + "/log")
      let status = await process.exitStatus(within: .seconds(300))
      let log = TextFile.read(directory.path + "/log")
      #expect(status == .exit(code) && log.contains(text), "\(log)")
    }
  }
}
