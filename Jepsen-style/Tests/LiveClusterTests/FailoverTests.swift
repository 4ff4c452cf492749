import Glibc
import TestTraits
import Testing

@testable import LiveCluster

/// Runs real nodes and guards in network namespaces. Needs root, ip and nft.
/// `scripts/trials/failover-soak` runs the same test for an hour.
@Suite(
  "VIP failover", .realTime, .realClusters, .serialized, .timeLimit(.minutes(10)),
  .enabled(if: NamespaceTestCluster.unavailableReason == nil, "needs root, ip, nft and setpriv"))
struct FailoverTests {
  @Test("each fault: never two holders, nothing left behind, nothing lost")
  func rounds() async throws { try await runEachFault(profile: "lan") }

  @Test("the same holds with the timeouts of lan-fast")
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
    "negative control: guards without fence and expiry are caught with two holders")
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
    "a new lab accepts service addresses, and teardown copes with a deleted namespace")
  func teardown() async throws {
    let (directory, programs) = (try TemporaryDirectory(), try ExecutablePaths.find())
    let script = """
      set -x
      "$1" lab up --data "$3"
      # Service addresses need level 2, so this fails in a lab that starts at the first level.
      ip netns exec quoin-h1 "$2" --endpoints 10.77.0.11:7379 address add 10.77.0.200
      pid=$(cat "$3/h1/kvnode.pid")
      grep -q kvnode /proc/$pid/cmdline
      ip netns delete quoin-h1
      "$1" lab down --data "$3"
      test -z "$(ip netns list)"
      # The process may not have been reaped yet; a zombie has an empty command line.
      if grep -qs kvnode /proc/$pid/cmdline; then exit 1; fi
      test ! -e "$3"
      """
    let process = try ChildProcess(
      NamespaceSandbox.commandPrefix + ["sh", "-ec", script, "sh"]
        + [programs.path("faultlab"), programs.kvctl, directory.path + "/lab"],
      log: directory.path + "/log")
    let status = await process.exitStatus(within: .seconds(90))
    #expect(status == .exit(0), "\(TextFile.read(directory.path + "/log"))")
  }

  /// Passes `body` a directory, and a script that runs faultlab in a sandbox. The lab's namespaces
  /// have fixed names, which would otherwise collide with those of any other lab on this machine.
  private func withLabDirectory(_ body: (String, String) async throws -> Void) async throws {
    let directory = try TemporaryDirectory()
    defer { withExtendedLifetime(directory) {} }
    let command = NamespaceSandbox.commandPrefix + [try ExecutablePaths.find().path("faultlab")]
    let (script, words) = (directory.path + "/faultlab", command.map { "'\($0)'" })
    try TextFile.write("#!/bin/sh\nexec \(words.joined(separator: " ")) \"$@\"\n", to: script)
    chmod(script, 0o755)
    try await body(directory.path, script)
  }
}
