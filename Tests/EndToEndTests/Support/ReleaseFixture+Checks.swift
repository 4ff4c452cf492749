import ClusterHarness
import KeyValueClient
import Testing

extension ReleaseFixture {
  /// Runs the release's contract against a new cluster of this build.
  /// - Parameter atOwnLevel: whether the cluster has the release's level instead of the newest.
  func checkContract(steps count: Int, atOwnLevel: Bool = false) async throws {
    let contract = try APIContract(self)
    #expect(contract.steps.count == count)
    try await Cluster.use(starting: false) { cluster in
      let kvctl =
        atOwnLevel
        ? try await unpack("kvctl", into: cluster.scratch.path) : try ExecutablePaths.find().kvctl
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
      for step in contract.steps {
        let violations = try await run.violations(step)
        #expect(violations.isEmpty, "\(step)")
      }
    }
  }

  /// Starts this build on the release's data directories, and compares all keys.
  func openData(in cluster: Cluster) async throws {
    try await unpackData(into: cluster.data)
    // The data was recorded with different member addresses.
    let members = cluster.ids.map { "\($0)=\(cluster.peer($0))/\(cluster.endpoint($0))" }
    for id in cluster.ids {
      let directory = cluster.directory(id)
      let moved = try await cluster.kvctl([
        "recover", "address", directory, "--members", members.joined(separator: ","),
      ])
      try #require(moved.code == 0, "\(moved.errors)")
      try cluster.start(
        id,
        [
          "--node-data", directory, "--listen-client", "\(cluster.endpoint(id))",
          "--listen-peer", "\(cluster.peer(id))",
        ])
    }
    try await cluster.waitUntilServing()
    try await expectKeys(in: cluster)
  }

  /// Checks what `kvctl restore` reports of the release's backups, at their end and at an earlier
  /// time. Then starts this build on the newest state, and compares all keys.
  func restoreBackups(
    in cluster: Cluster, newest: String, earlier: (time: String, summary: String)
  ) async throws {
    let directory = cluster.scratch.path
    try await unpackData(into: directory + "/old")
    let restore = ["restore", directory + "/old/backups"]
    let then = try await cluster.kvctl(restore + ["--at", earlier.time])
    #expect(then.output.contains(earlier.summary), "\(then)")
    let last = try await cluster.kvctl(restore + ["--file", directory + "/newest"])
    #expect(last.output.hasPrefix(newest), "\(last)")
    cluster.logIn(Self.root)
    try await cluster.restore(directory + "/newest")
    try await expectKeys(in: cluster)
  }

  /// Checks that the cluster has exactly the keys and values of the release's data.
  func expectKeys(in cluster: Cluster) async throws {
    let expected = try await unpack("expected-ls.txt", into: cluster.scratch.path)
    let all = try await cluster.ctl("ls", "--values")
    let isEqual = all.output == TextFile.read(expected)
    #expect(isEqual, "\(all.errors)")
  }
}
