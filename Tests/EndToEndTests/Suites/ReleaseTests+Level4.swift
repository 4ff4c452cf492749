import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

@testable import Histories

extension EndToEnd.ReleaseTests {
  @Suite("1b4cc6d, level 4")
  struct Level4Tests {
    private let release = ReleaseFixture.level4
    private let early = ReleaseFixture.Objects(
      name: "early", lease: 1_688_007_783_779_701, firstVersion: 1202, count: 5,
      addition: ("same", 1204))
    private let late = ReleaseFixture.Objects(
      name: "late", lease: 7_114_492_075_111_203, firstVersion: 2407, count: 5,
      addition: ("same", 2409))

    @Test("its data opens whole: keys, history, users, leases, idempotency keys, addresses")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.openData(in: cluster)
        #expect(try await cluster.client.put("after", "x").revision == Revision(2412))
        for objects in [early, late] { try await release.expectHistory(of: objects, in: cluster) }
        try await expectOrder(
          at: 1206, in: ("ZWFybHktb3JkZXIv", "ZWFybHktb3JkZXIw"),
          ["ZWFybHktb3JkZXIvYg==", "ZWFybHktb3JkZXIvYQ=="], cluster)
        try await expectOrder(
          at: 2411, in: ("bGF0ZS1vcmRlci8=", "bGF0ZS1vcmRlcjA="),
          ["bGF0ZS1vcmRlci9i", "bGF0ZS1vcmRlci9h"], cluster)
        try await expect([early, late], in: cluster)
        try await cluster.waitForConvergence()
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(ReleaseFixture.root)
        try await cluster.restore(release.directory + "/before.snap")
        #expect(try await cluster.ctl("ls", "--count").output == "1205\n")
        try await expect([early], in: cluster)
      }
    }

    @Test("its backup directory restores, to its end and to a point in time")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(ReleaseFixture.root)
        try await release.restoreBackups(
          in: cluster, newest: "2,410 keys at revision 2411,",
          earlier: ("2026-12-26 19:13:30Z", "1,205 keys at revision 1206,"))
        try await expect([early, late], in: cluster)
      }
    }

    private func expect(_ all: [ReleaseFixture.Objects], in cluster: Cluster) async throws {
      try await expectAddresses(of: all.map(\.name), in: cluster)
      try await release.expect(all, in: cluster)
    }

    private func expectAddresses(of names: [String], in cluster: Cluster) async throws {
      let recorded = try HistoryValue(
        json: TextFile.bytes(of: release.directory + "/expected-addresses.json"))
      let expected = try #require(recorded.map).map(\.value).filter { definition in
        names.contains { definition["name"]?.word?.hasPrefix($0) == true }
      }
      let output = try await cluster.ctl("address", "ls", "-o", "json").output
      let listed = try #require(try HistoryValue(json: Array(output.utf8))["addresses"]?.list)
      #expect(expected.count == 2 * names.count)
      let found = HistoryValue.list(listed.compactMap { $0["definition"] })
      #expect(APIContract.violations(.list(expected), found) == [])
    }

    /// Checks the order of the events of an etcd transaction.
    /// - Parameters:
    ///   - range: NAME-order/ and NAME-order0, in base64.
    ///   - keys: The transaction's keys in its order, in base64.
    private func expectOrder(
      at revision: UInt64, in range: (start: String, end: String), _ keys: [String],
      _ cluster: Cluster
    ) async throws {
      let fields = #""key":"\#(range.start)","range_end":"\#(range.end)""#
      let watch = try await release.post(
        "/v3/watch", #"{"create_request":{\#(fields),"start_revision":\#(revision)}}"#,
        as: "root", to: cluster)
      let events = try watch.readText { text in keys.allSatisfy { text.contains($0) } }
      let offsets = keys.compactMap { events.firstRange(of: $0)?.lowerBound }
      #expect(offsets.count == 2 && offsets == offsets.sorted(), "\(events)")
    }
  }
}
