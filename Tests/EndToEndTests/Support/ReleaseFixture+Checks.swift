import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension ReleaseFixture {
  /// Runs the release's contract against a new cluster of this build.
  /// - Parameter atOwnLevel: whether the cluster has the release's level instead of the newest.
  func checkContract(steps count: Int, atOwnLevel: Bool) async throws {
    let contract = try APIContract(self)
    #expect(contract.steps.count == count)
    try await Cluster.use(starting: false) { cluster in
      let kvctl =
        atOwnLevel ? try await cluster.unpackReleased("kvctl") : try ExecutablePaths.find().kvctl
      let created = try await cluster.run(
        kvctl,
        [
          "cluster", "init", "--data", cluster.data, "--host", cluster.host, "--vip", "none",
          "--nodes", "3",
        ])
      try #require(created.code == 0, "\(created.errors)")
      for id in cluster.ids { try cluster.start(id) }
      // Two nodes elect a leader, but the contract was recorded with all three.
      _ = try await eventually("every voter is in sync") {
        try await cluster.client.status().canLose == 1 ? true : nil
      }
      var run = APIContractRunner(cluster: cluster, node: Int(try await cluster.leader()))
      for step in contract.steps where !step.recordsRejectedJSONOption {
        let violations = try await run.violations(step)
        #expect(violations.isEmpty, "\(step)")
      }
    }
  }

  /// Starts this build on the release's data directories, and compares all keys.
  func openData(in cluster: Cluster) async throws {
    try await installData(in: cluster)
    try await start(Array(cluster.ids), in: cluster)
  }

  /// Unpacks the data directories, and gives the members the cluster's addresses.
  func installData(in cluster: Cluster) async throws {
    try await unpackData(into: cluster.data, beside: cluster)
    let members = cluster.ids.map { "\($0)=\(cluster.peer($0))/\(cluster.endpoint($0))" }
    for id in cluster.ids {
      let moved = try await cluster.kvctl([
        "recover", "address", cluster.directory(id), "--members", members.joined(separator: ","),
      ])
      try #require(moved.code == 0, "\(moved.errors)")
    }
    // A node has this file if authentication is on.
    if access(cluster.directory(1) + "/users-sign-in", F_OK) == 0 { cluster.logIn(Self.root) }
  }

  /// Starts nodes on the installed data, which must reach level 6, and compares all keys.
  func start(_ ids: [Int], in cluster: Cluster) async throws {
    try launch(ids, in: cluster)
    try await cluster.waitUntilServing()
    try await expectKeys(in: cluster)
    try await expectLive(cluster)
  }

  private func expectLive(_ cluster: Cluster) async throws {
    _ = try await eventually("the level is raised without a request") {
      try await cluster.client.status().level == .oldestLive ? true : nil
    }
  }

  /// - Parameter program: The kvnode binary to run, or nil for this build.
  func launch(_ ids: [Int], in cluster: Cluster, as program: String? = nil) throws {
    for id in ids {
      try cluster.start(
        id,
        [
          "--node-data", cluster.directory(id), "--listen-client", "\(cluster.endpoint(id))",
          "--listen-peer", "\(cluster.peer(id))",
        ], program: program)
    }
  }

  /// Checks what `kvctl restore` reports of the release's backups, at their end and at an earlier
  /// time. Then starts this build on the newest state, and compares all keys.
  func restoreBackups(
    in cluster: Cluster, newest: String, earlier: (time: String, summary: String)
  ) async throws {
    let directory = cluster.scratch.path
    try await unpackData(into: directory + "/old", beside: cluster)
    let restore = ["restore", directory + "/old/backups"]
    let then = try await cluster.kvctl(restore + ["--at", earlier.time])
    #expect(then.output.contains(earlier.summary), "\(then)")
    let last = try await cluster.kvctl(restore + ["--file", directory + "/newest"])
    #expect(last.output.hasPrefix(newest), "\(last)")
    try await cluster.restore(directory + "/newest")
    try await expectKeys(in: cluster)
    try await expectLive(cluster)
  }

  /// Checks that the cluster has exactly the keys and values of the release's data.
  func expectKeys(in cluster: Cluster) async throws {
    let expected = try await cluster.run("xz", ["-dc", directory + "/expected-ls.txt.xz"])
    try #require(expected.code == 0, "\(expected.errors)")
    let all = try await cluster.ctl("ls", "--values")
    let isEqual = all.output == expected.output
    #expect(isEqual, "\(all.errors)")
  }
}
