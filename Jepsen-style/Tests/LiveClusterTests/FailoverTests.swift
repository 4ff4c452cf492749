import Glibc
import TestTraits
import Testing

@testable import LiveCluster

/// Runs real nodes and guards in network namespaces. Needs root, ip and nft.
/// `scripts/trials/failover-soak` runs the same test for an hour.
@Suite("VIP failover", .realTime, .realClusters, .serialized, .timeLimit(.minutes(10)))
struct FailoverTests {
  @Test(
    "each fault: never two holders, nothing left behind, nothing lost",
    .enabled(
      if: NamespaceTestCluster.isAvailable, "needs root, ip, nft and setpriv, and no other lab here"
    ))
  func rounds() async throws { try await runEachFault(profile: "lan") }

  @Test(
    "the same holds with the timeouts of lan-fast",
    .enabled(
      if: NamespaceTestCluster.isAvailable, "needs root, ip, nft and setpriv, and no other lab here"
    ))
  func fastProfile() async throws { try await runEachFault(profile: "lan-fast") }

  private func runEachFault(profile: String) async throws {
    try await withLabDirectory { directory, faultlab in
      let process = try ChildProcess(
        [
          faultlab, "failover", "--rounds", TestLength.choose("1", long: "3"), "--profile", profile,
          "--out", directory + "/report", "--data", directory + "/lab",
        ], log: directory + "/log")
      let status = await process.exitStatus(within: .seconds(240))
      #expect(status == .exit(0), "\(TextFile.read(directory + "/log"))")
    }
  }

  @Test(
    "1,000 idle clients and some writers notice a failover from an unresponsive holder",
    .enabled(
      if: NamespaceTestCluster.isAvailable, "needs root, ip, nft and setpriv, and no other lab here"
    ),
    arguments: ["freeze", "link-down"])
  func openClients(kind: String) async throws {
    try await withLabDirectory { directory, faultlab in
      let process = try ChildProcess(
        [
          faultlab, "failover", "--kind", kind, "--rounds", "1", "--clients", "1000",
          "--out", directory + "/report", "--data", directory + "/lab",
        ], log: directory + "/log")
      let status = await process.exitStatus(within: .seconds(120))
      #expect(status == .exit(0), "\(TextFile.read(directory + "/log"))")
      let table = TextFile.read(directory + "/report/table.txt")
      #expect(table.contains("\(kind): 1000 idle clients"), "\(table)")
    }
  }

  @Test(
    "negative control: guards without fence and expiry are caught with two holders",
    .enabled(
      if: NamespaceTestCluster.isAvailable, "needs root, ip, nft and setpriv, and no other lab here"
    ))
  func negativeControl() async throws {
    try await withLabDirectory { directory, faultlab in
      let process = try ChildProcess(
        [
          faultlab, "failover", "--kind", "freeze", "--rounds", "1", "--negative-control",
          "--out", directory + "/report", "--data", directory + "/lab",
        ], log: directory + "/log")
      #expect(await process.exitStatus(within: .seconds(120)) == .exit(1))
      let table = TextFile.read(directory + "/report/table.txt")
      let row = table.split(separator: "\n").first { $0.hasPrefix("freeze") }
      let overlaps = row?.split(separator: " ").last.flatMap { Int($0) }
      #expect(overlaps ?? 0 > 0, "\(TextFile.read(directory + "/log"))")
    }
  }

  @Test(
    "service addresses never have two holders, whatever fails",
    .enabled(
      if: NamespaceTestCluster.isAvailable, "needs root, ip, nft and setpriv, and no other lab here"
    ),
    arguments: ["faults --rounds 1 --seed 1", "kinds --kind group --kind hooks"])
  func serviceAddresses(scenario: String) async throws {
    try await withLabDirectory { directory, faultlab in
      let arguments = scenario.split(separator: " ").map(String.init)
      let process = try ChildProcess(
        [faultlab, "addresses"] + arguments + ["--profile", "lan", "--data", directory + "/lab"],
        log: directory + "/log")
      let status = await process.exitStatus(within: .seconds(240))
      #expect(status == .exit(0), "\(TextFile.read(directory + "/log"))")
    }
  }

  @Test(
    "a new lab accepts service addresses, and teardown copes with a deleted namespace",
    .enabled(
      if: NamespaceTestCluster.isAvailable, "needs root, ip, nft and setpriv, and no other lab here"
    ))
  func teardown() async throws {
    try await withLabDirectory { directory, faultlab in
      let up = try ChildProcess(
        [faultlab, "lab", "up", "--data", directory + "/lab"], log: directory + "/log")
      #expect(
        await up.exitStatus(within: .seconds(60)) == .exit(0),
        "\(TextFile.read(directory + "/log"))")
      // Service addresses need level 2, so this fails in a lab that starts at the first level.
      let kvctl = try ExecutablePaths.find().path("kvctl")
      _ = try ExternalCommand.run([
        "ip", "netns", "exec", TestNetworkTopology.host(1), kvctl, "--endpoints", "10.77.0.11:7379",
        "address", "add", "10.77.0.200",
      ])
      let node = DaemonProcess("kvnode", in: directory + "/lab/h1")
      let pid = try #require(node.pid)
      _ = try ExternalCommand.run(["ip", "netns", "delete", TestNetworkTopology.host(1)])
      try NamespaceTestCluster.down(in: directory + "/lab")
      #expect(TestNetworkNamespaces.present.isEmpty)
      // The process may not have been reaped yet; a zombie has an empty command line.
      #expect(kill(pid, 0) != 0 || TextFile.read("/proc/\(pid)/cmdline").isEmpty)
      #expect(Directory.names(in: directory + "/lab").isEmpty)
    }
  }

  private func withLabDirectory(_ body: (String, String) async throws -> Void) async throws {
    let kvnode = try #require(try? ExecutablePaths.find().kvnode, "build kvnode first")
    var template = Array("/tmp/qlive-failover-XXXXXX".utf8CString)
    _ = try #require(mkdtemp(&template))
    let directory = String(
      decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
    do {
      try await body(directory, String(kvnode.dropLast("kvnode".count)) + "faultlab")
    } catch {
      Issue.record(error)
    }
    try NamespaceTestCluster.down(in: directory + "/lab")
    Directory.empty(directory)
    rmdir(directory)
  }
}
