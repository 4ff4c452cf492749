import ClientProtocol
import KeyValueClient
import RaftTypes
import Testing

@testable import Histories

extension EndToEnd.ReleaseTests {
  @Suite(
    "1b4cc6d, level 4",
    .enabled(if: ReleaseFixture.level4.isPresent, ReleaseFixture.level4.skipReason))
  struct Level4Tests {
    private let release = ReleaseFixture.level4
    private let root = Cluster.Credentials(user: "root", password: "example")

    /// The release's data has each kind of object twice, under these names.
    private struct FixtureObjects {
      let name: String
      /// The revision of the last write, which is the etcd transaction.
      let revision: UInt64
      let lease: UInt64
      /// NAME-order/ and NAME-order0, and the transaction's keys in its order, all in base64.
      let range: (start: String, end: String)
      let order: [String]

      /// The objects that are in the snapshot.
      static let early = FixtureObjects(
        name: "early", revision: 1206, lease: 1_688_007_783_779_701,
        range: ("ZWFybHktb3JkZXIv", "ZWFybHktb3JkZXIw"),
        order: ["ZWFybHktb3JkZXIvYg==", "ZWFybHktb3JkZXIvYQ=="])
      /// The objects that are only in the log.
      static let late = FixtureObjects(
        name: "late", revision: 2411, lease: 7_114_492_075_111_203,
        range: ("bGF0ZS1vcmRlci8=", "bGF0ZS1vcmRlcjA="),
        order: ["bGF0ZS1vcmRlci9i", "bGF0ZS1vcmRlci9h"])
    }

    @Test("its clients and scripts get compatible responses")
    func contract() async throws { try await release.checkContract(steps: 157) }

    @Test("its data opens whole: keys, history, users, leases, idempotency keys, addresses")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        cluster.logIn(root)
        try await release.openData(in: cluster)
        #expect(try await cluster.client.put("after", "x").revision == Revision(2412))
        for objects in [FixtureObjects.early, .late] {
          try await expectHistory(of: objects, in: cluster)
        }
        try await expect([.early, .late], in: cluster)
        #expect(try await cluster.client.status().level == FeatureLevel(4))
        try await cluster.waitForConvergence()
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(root)
        try await cluster.restore(release.directory + "/before.snap")
        #expect(try await cluster.ctl("ls", "--count").output == "1205\n")
        try await expect([.early], in: cluster)
      }
    }

    @Test("its backup directory restores, to its end and to a point in time")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let directory = cluster.scratch.path
        try await release.unpackData(into: directory + "/old")
        let restore = ["restore", directory + "/old/backups"]
        let then = try await cluster.kvctl(restore + ["--at", "2026-12-26 19:13:30Z"])
        #expect(then.output.hasPrefix("1,205 keys at revision 1206,"), "\(then.errors)")
        let newest = try await cluster.kvctl(restore + ["--file", directory + "/newest"])
        #expect(newest.output.hasPrefix("2,410 keys at revision 2411,"), "\(newest.errors)")
        cluster.logIn(root)
        try await cluster.restore(directory + "/newest")
        try await release.expectKeys(in: cluster)
        try await expect([.early, .late], in: cluster)
      }
    }

    @Test("a rolling upgrade and a rollback with TLS and authentication fail no request")
    func upgrade() async throws {
      try await Cluster.use(starting: false) { cluster in
        let (upgrade, writer) = try await RollingUpgrade.secureRoundTrip(cluster, from: release)
        #expect(try await cluster.client.status().level == FeatureLevel(4))
        // The release also reads the level 4 entries and snapshots that this build has written.
        let added = try await cluster.ctl(
          "balancer", "add", "shop", "10.77.0.101:80", "--backends", "10.77.0.4:81")
        #expect(added.code == 0, "\(added.errors)")
        let counted = try await writer.put("u-before", "x").revision
        for id in cluster.ids { try await upgrade.restart(id, as: upgrade.kvnode) }
        try await cluster.waitForConvergence()
        #expect(try await cluster.client.serviceAddresses().addresses.map(\.name) == ["shop"])
        #expect(try await writer.put("u-after", "x").revision.number == counted.number + 1)
        let denied = await #expect(throws: ClientError.self) { try await writer.put("other", "x") }
        #expect(denied?.code == .permissionDenied)
        for id in cluster.ids { try await upgrade.restart(id, as: nil) }
        let addUnit = [
          "address", "add", "10.77.0.102", "--unit", "db", "--check", "tcp://127.0.0.1:5432",
        ]
        let early = try await cluster.kvctl(addUnit + cluster.clientFlags)
        #expect(early.errors.contains("needs feature level 5"), "\(early.errors)")
        try await upgrade.raiseLevel(from: FeatureLevel(4))
        #expect(try await cluster.kvctl(addUnit + cluster.clientFlags).code == 0)
      }
    }

    private func expect(_ all: [FixtureObjects], in cluster: Cluster) async throws {
      let lines = all.map { $0.name + "\n" }.joined()
      #expect(try await cluster.ctl("role", "ls").output == lines)
      #expect(try await cluster.ctl("user", "ls").output == lines + "root\n")
      #expect(try await cluster.ctl("lease", "ls").output == all.map { "\($0.lease)\n" }.joined())
      try await expectAddresses(of: all.map(\.name), in: cluster)
      for objects in all {
        let name = objects.name
        #expect(try await cluster.client.get("\(name)-config")?.version == 2)
        let lease = try #require(try await cluster.client.get("\(name)-ttl")?.lease)
        #expect(lease.number == objects.lease)
        #expect(try await cluster.client.leaseTimeToLive(lease)?.duration == .seconds(300 * 86_400))
        cluster.logIn(Cluster.Credentials(user: name, password: "example"))
        #expect(try await cluster.client.get("\(name)/count")?.valueText == "5")
        try await cluster.client.put("\(name)/new", "x")
        let denied = await #expect(throws: ClientError.self) {
          try await cluster.client.put("\(name)-config", "x")
        }
        #expect(denied?.code == .permissionDenied)
        cluster.logIn(root)
      }
    }

    private func expectAddresses(of names: [String], in cluster: Cluster) async throws {
      let recorded = try HistoryValue(
        json: TestDirectory.read(release.directory + "/expected-addresses.json"))
      let expected = try #require(recorded.map).map(\.value).filter { definition in
        names.contains { definition["name"]?.word?.hasPrefix($0) == true }
      }
      let output = try await cluster.ctl("address", "ls", "-o", "json").output
      let listed = try #require(try HistoryValue(json: Array(output.utf8))["addresses"]?.list)
      #expect(expected.count == 2 * names.count)
      let found = HistoryValue.list(listed.compactMap { $0["definition"] })
      #expect(APIContract.violations(.list(expected), found) == [])
    }

    /// Checks old values, the order of a transaction's events, and per-user idempotency keys.
    private func expectHistory(of objects: FixtureObjects, in cluster: Cluster) async throws {
      let name = objects.name
      let old = try await cluster.ctl(
        "get", "\(name)-config", "--revision", "\(objects.revision - 4)")
      #expect(old.output == "first", "\(old.errors)")

      let range = #""key":"\#(objects.range.start)","range_end":"\#(objects.range.end)""#
      let watch = try await post(
        "/v3/watch", #"{"create_request":{\#(range),"start_revision":\#(objects.revision)}}"#,
        as: "root", to: cluster)
      let events = try watch.readText { text in objects.order.allSatisfy { text.contains($0) } }
      let offsets = objects.order.compactMap { events.firstRange(of: $0)?.lowerBound }
      #expect(offsets.count == 2 && offsets == offsets.sorted(), "\(events)")

      let repeated = try await post(
        "/v1/kv/\(name)/count/add", #"{"by":5}"#, as: name, to: cluster,
        headers: "Idempotency-Key: same\r\n")
      let result = JSONFields(try #require(try repeated.reply()).text)
      #expect(result["value"] == "5" && result["revision"] == "\(objects.revision - 2)")
    }

    /// Uses HTTP/1.0, so that a streamed response is not chunked.
    private func post(
      _ path: String, _ body: String, as user: String, to cluster: Cluster, headers: String = ""
    ) async throws -> RawConnection {
      let token = try await cluster.client.signIn(user: user, password: "example")
      let connection = try RawConnection(cluster.endpoint(1))
      try connection.send(
        "POST \(path) HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer \(token)\r\n\(headers)"
          + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
      return connection
    }
  }
}
