import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

/// Upgrades a cluster that was created by the last release's binaries to this build.
struct RollingUpgrade {
  let cluster: Cluster
  /// The release's binaries.
  let kvctl: String
  let kvnode: String
  private let vipguard: String?
  private let level = ReleaseFixture.level6.level
  private let flags: [Int: [String]]
  private let hosts: AddressHosts?

  /// - Parameters:
  ///   - options: Extra arguments for `cluster init`.
  ///   - flags: Extra kvnode flags, by node ID.
  ///   - hosts: The nodes' hosts, whose vipguard changes its version together with kvnode.
  init(
    _ cluster: Cluster, creating options: [String] = [], flags: [Int: [String]] = [:],
    on hosts: AddressHosts? = nil
  ) async throws {
    self.cluster = cluster
    self.flags = flags
    self.hosts = hosts
    vipguard = hosts == nil ? nil : try await cluster.unpackReleased("vipguard")
    kvnode = try await cluster.unpackReleased("kvnode")
    kvctl = try await cluster.unpackReleased("kvctl")
    let created = try await cluster.run(kvctl, ["cluster", "init"] + options + cluster.layout)
    try #require(created.code == 0, "\(created.errors)")
  }

  /// Starts the release on all nodes.
  func start() async throws {
    for id in cluster.ids { try await start(id, as: kvnode) }
  }

  private func start(_ id: Int, as program: String?) async throws {
    if let hosts, let vipguard {
      let current = try ExecutablePaths.find().vipguard
      try await hosts.startGuard(id, program: program == nil ? current : vipguard)
    }
    try cluster.start(id, (flags[id] ?? []) + (hosts?.flags(id) ?? []), program: program)
  }

  /// Upgrades, rolls back and upgrades again while writing keys that begin with "u". No write may
  /// fail or be lost.
  func upgradeAndRollBack(writer: KeyValueClient) async throws {
    try await cluster.waitUntilServing()
    let early = try await cluster.ctl("cluster", "upgrade")
    #expect(early.code == 1 && early.errors.contains("remains at"), "\(early.errors)")
    let results = try await WriteWorkload.run(
      [writer, writer, writer], prefix: "u", ifUnknown: .sendAgain
    ) { writers in
      for program in [nil, kvnode, nil] {
        let leader = try await cluster.leader()
        for id in cluster.ids.filter({ $0 != leader }) + [leader] {
          try await restart(id, as: program) { try await writers.waitForProgress(by: 20) }
          try await writers.waitForProgress(by: 20)
        }
      }
    }
    #expect(results.errors.isEmpty, "requests that failed for good: \(results.errors)")
    try await results.verify(on: cluster, prefix: "u")
    try await cluster.waitForConvergence()
  }

  /// - Parameter program: The kvnode binary to run, or nil for this build.
  func restart(
    _ id: Int, as program: String?, whileDown: () async throws -> Void = {}
  ) async throws {
    #expect(try await cluster.stop(id) == .exit(0))
    try await whileDown()
    try await start(id, as: program)
    _ = try await eventually("one more node may fail again") { () -> Bool? in
      let status = try? await cluster.client.status()
      return status?.canLose == 1 && status?.nodes.allSatisfy(\.reachable) == true ? true : nil
    }
    try await hosts?.expectServing()
  }

  /// Checks that on a terminal, `cluster upgrade --force` warns of an unreachable member and
  /// prompts for confirmation.
  private func declineUpgrade(without id: Int) async throws {
    var (master, slave): (Int32, Int32) = (0, 0)
    try #require(openpty(&master, &slave, nil, nil, nil) == 0)
    defer { for end in [master, slave] { close(end) } }
    let terminal = String(cString: try #require(ttyname(slave)))
    try #require(write(master, "no\n", 3) == 3)
    try await restart(id, as: nil) {
      let run = try await cluster.kvctl(
        ["cluster", "upgrade", "--force"] + cluster.clientFlags, input: terminal)
      #expect(run.code == 1 && run.errors.contains("node \(id) is unreachable"), "\(run.errors)")
    }
  }

  /// Raises the feature level, which is rejected while any node runs the release. Then checks that
  /// the release can neither rejoin nor harm the cluster.
  func raiseLevel() async throws {
    let follower = try await cluster.leader() % cluster.count + 1
    try await restart(follower, as: kvnode)
    let early = try await cluster.ctl("cluster", "upgrade")
    #expect(early.code == 1, "\(early.output)")
    try await restart(follower, as: nil)
    #expect(try await cluster.client.status().level == level)

    try await declineUpgrade(without: follower)
    #expect(try await cluster.client.status().level == level)

    let upgraded = try await cluster.ctl("cluster", "upgrade")
    #expect(
      upgraded.output == "the cluster is at feature level \(FeatureLevel.newest.number)\n",
      "\(upgraded.errors)")
    try await cluster.waitForConvergence()
    try await restart(1, as: nil) {
      // The old binary exits if its own data shows the new level. Otherwise it logs that its peers
      // reject it.
      let errors = cluster.scratch.path + "/refused.log"
      try cluster.start(1, errors: errors, program: kvnode)
      let process = try cluster.process(1)
      _ = try await eventually("the release stops or is rejected") { () -> Bool? in
        process.exitStatus() == .exit(1)
          || TextFile.read(errors).contains("on \(FeatureLevel.newest)")
          || TextFile.read(errors).contains("at feature \(FeatureLevel.newest), which")
          ? true : nil
      }
      let alone = cluster.client(at: cluster.endpoint(1), deadline: .seconds(1))
      await #expect(throws: ClientError.self) { try await alone.get("u0-1") }
    }
    try await cluster.waitForConvergence()
  }
}

extension Cluster {
  /// Unpacks a program of the last release, and returns its path.
  func unpackReleased(_ program: String) async throws -> String {
    let path = "\(scratch.path)/\(program)"
    let unpack = ["xz", "-dc", ReleasedBinaries.archive(of: program)]
    let process = try ChildProcess(unpack, log: path, errors: "/dev/null")
    try #require(try await process.waitForExit() == .exit(0), "\(unpack) failed")
    chmod(path, 0o755)
    return path
  }
}
