import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

@testable import Histories

extension EndToEnd.ReleaseTests {
  @Suite("7fc41384, level 5")
  struct Level5Tests {
    private let release = ReleaseFixture.level5
    private let early = ReleaseFixture.Objects(
      name: "early", lease: 8_840_574_711_124_553, firstVersion: 1202, count: 15,
      addition: ("8501", 1205))
    private let late = ReleaseFixture.Objects(
      name: "late", lease: 2_229_026_811_361_673, firstVersion: 2409, count: 15,
      addition: ("8501", 2412))

    @Test("its data opens whole: keys, history, users, leases, idempotency keys, balancers")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.openData(in: cluster)
        #expect(try await cluster.client.put("after", "x").revision == Revision(2416))
        for objects in [early, late] { try await release.expectHistory(of: objects, in: cluster) }
        try await expect([early, late], in: cluster)
        try await cluster.waitForConvergence()
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(ReleaseFixture.root)
        try await cluster.restore(release.directory + "/before.snap")
        #expect(try await cluster.ctl("ls", "--count").output == "1192\n")
        try await expect([early], in: cluster)
      }
    }

    @Test("its backup directory restores, to its end and to a point in time")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(ReleaseFixture.root)
        try await release.restoreBackups(
          in: cluster, newest: "2,384 keys at revision 2415,",
          earlier: ("2027-01-03 08:05:01Z", "1,192 keys at revision 1208,"))
        try await expect([early, late], in: cluster)
      }
    }

    /// Also compares the addresses, roles and users with the release's `kvctl dump`.
    private func expect(_ all: [ReleaseFixture.Objects], in cluster: Cluster) async throws {
      let recorded = try HistoryValue(
        json: TextFile.bytes(of: release.directory + "/expected-dump.json"))
      let dumped = try HistoryValue(
        json: Array(try await cluster.ctl("dump", "-o", "json").output.utf8))
      let names = all.map(\.name) + ["root"]
      for section in ["addresses", "roles", "users"] {
        let expected = try #require(recorded[section]?.list).filter { item in
          names.contains { item["name"]?.word?.hasPrefix($0) == true }
        }
        #expect(APIContract.violations(.list(expected), dumped[section], at: section) == [])
      }
      // A dump omits drains.
      let addresses = try await cluster.client.serviceAddresses()
      for objects in all {
        let definition = try addresses.address("\(objects.name)-web").definition
        #expect(definition?.balancers.flatMap(\.drained) == ["10.78.0.5:8082=2"])
      }
      try await release.expect(all, in: cluster)
    }
  }
}
