import ClientProtocol
import Glibc
import KeyValueClient
import RaftTypes
import Testing

/// A cluster that a release's binaries have created, on its way to this build.
struct RollingUpgrade {
  let cluster: Cluster
  /// The release's binaries.
  let kvctl: String
  let kvnode: String
  private let flags: [Int: [String]]

  /// - Parameters:
  ///   - options: for `cluster init`.
  ///   - flags: for kvnode, by node.
  init(
    _ cluster: Cluster, from release: Release, creating options: [String] = [],
    flags: [Int: [String]] = [:]
  ) async throws {
    self.cluster = cluster
    self.flags = flags
    kvnode = try await release.unpack("kvnode", into: cluster.folder.path)
    kvctl = try await release.unpack("kvctl", into: cluster.folder.path)
    let made = try await cluster.run(kvctl, ["cluster", "init"] + options + cluster.layout)
    try #require(made.code == 0, "\(made.errors)")
  }

  /// Starts the release on all nodes.
  func start() throws {
    for id in cluster.ids { try cluster.start(id, flags[id] ?? [], program: kvnode) }
  }

  /// To this build, back to the release, and to this build again, under writes to keys that begin
  /// with "u". None may fail or be lost.
  func upgradeAndRollBack(writer: KeyValueClient) async throws {
    try await cluster.serves()
    let notes = try await Writers.during(
      [writer, writer, writer], prefix: "u", ifUnknown: .sendAgain
    ) { writers in
      for program in [nil, kvnode, nil] {
        let leader = try await cluster.leader()
        for id in cluster.ids.filter({ $0 != leader }) + [leader] {
          try await restart(id, as: program) { try await writers.progress(by: 20) }
          try await writers.progress(by: 20)
        }
      }
    }
    #expect(notes.errors.isEmpty, "requests that failed for good: \(notes.errors)")
    try await notes.hold(on: cluster, prefix: "u")
    try await cluster.converges()
  }

  /// - Parameter program: nil for this build.
  func restart(
    _ id: Int, as program: String?, whileDown: () async throws -> Void = {}
  ) async throws {
    #expect(try await cluster.stop(id) == .exit(0))
    try await whileDown()
    try cluster.start(id, flags[id] ?? [], program: program)
    _ = try await eventually("one more node may fail again") { () -> Bool? in
      let status = try? await cluster.client.status()
      return status?.canLose == 1 && status?.nodes.allSatisfy(\.reachable) == true ? true : nil
    }
  }

  /// On a terminal, `cluster upgrade` warns of an unreachable member and asks.
  private func declineUpgrade(without id: Int) async throws {
    var (master, slave): (Int32, Int32) = (0, 0)
    try #require(openpty(&master, &slave, nil, nil, nil) == 0)
    defer { for end in [master, slave] { close(end) } }
    let terminal = String(cString: try #require(ttyname(slave)))
    try #require(write(master, "no\n", 3) == 3)
    try await restart(id, as: nil) {
      let run = try await cluster.kvctl(
        ["cluster", "upgrade"] + cluster.connection, input: terminal)
      #expect(run.code == 1 && run.errors.contains("node \(id) is unreachable"), "\(run.errors)")
    }
  }

  /// Raises the level, which is refused while a node runs the release. Afterwards the release
  /// cannot take part, and harms nothing.
  func raiseLevel(from level: Level) async throws {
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
      upgraded.output == "the cluster is at feature level \(Level.newest.number)\n",
      "\(upgraded.errors)")
    try await cluster.converges()
    try await restart(1, as: nil) {
      // It stops if it can tell from its own data. Otherwise its peers reject it, and it says so.
      let errors = cluster.folder.path + "/refused.log"
      try cluster.start(1, errors: errors, program: kvnode)
      let process = try cluster.process(1)
      _ = try await eventually("the release stops or is rejected") { () -> Bool? in
        process.ended() == .exit(1) || Folder.text(errors).contains("on \(Level.newest)")
          ? true : nil
      }
      let alone = cluster.client(at: cluster.endpoint(1), deadline: .seconds(1))
      await #expect(throws: ClientError.self) { try await alone.get("u0-1") }
    }
    try await cluster.converges()
  }
}
