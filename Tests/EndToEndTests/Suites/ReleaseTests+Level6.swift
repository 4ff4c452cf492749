import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

@testable import Histories

extension EndToEnd.ReleaseTests {
  @Suite("341ddb09, level 6")
  struct Level6Tests {
    private let release = ReleaseFixture.level6

    @Test("its clients and scripts get compatible responses")
    func contract() async throws { try await release.checkContract(steps: 165, atOwnLevel: false) }

    @Test("they also get them before the level is raised", ReleasedBinaries.arePresent)
    func contractAtOwnLevel() async throws {
      try await release.checkContract(steps: 165, atOwnLevel: true)
    }

    @Test("its data opens whole: keys, history, users, addresses, quotas")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.openData(in: cluster)
        #expect(
          try await cluster.ctl("get", "early-config", "--revision", "1202").output == "first")
        let recorded = try HistoryValue(
          json: TextFile.bytes(of: release.directory + "/expected-dump.json"))
        let dump = try await cluster.ctl("dump", "-o", "json").output
        #expect(APIContract.violations(recorded, try HistoryValue(json: Array(dump.utf8))) == [])
        #expect(try await cluster.client.status().level == release.level)
        try await cluster.waitForConvergence()
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(ReleaseFixture.root)
        try await cluster.restore(release.directory + "/before.snap")
        #expect(try await cluster.ctl("ls", "--count").output == "1192\n")
        #expect(try await cluster.ctl("quota", "ls").output.contains("early/"))
      }
    }

    @Test("its backup directory restores, to its end and to a point in time")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let newest = "2,384 keys at revision 2415,"
        cluster.logIn(ReleaseFixture.root)
        try await release.restoreBackups(
          in: cluster, newest: newest,
          earlier: ("2027-01-08 08:57:55Z", "2,392 keys at revision 2408,"))
      }
    }

    @Test(
      "a secure rolling upgrade and a rollback fail no request, and keep a pin and a balancer",
      ReleasedBinaries.arePresent, .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func upgrade() async throws {
      try await Cluster.use(starting: false) { cluster in
        let hosts = try await AddressHosts(of: cluster)
        let (upgrade, writer) = try await RollingUpgrade.secureRoundTrip(cluster, on: hosts)
        try await upgrade.raiseLevel()
        try await hosts.expectServing()
        try await hosts.unpinAndMove()
        try await writer.put("u-after", "x")
        let denied = await #expect(throws: ClientError.self) { try await writer.put("other", "x") }
        #expect(denied?.code == .permissionDenied)
      }
    }

    @Test(
      "its nodes accept this client's TTLs, and its kvctl holds up the upgrade",
      ReleasedBinaries.arePresent)
    func timeToLive() async throws {
      try await Cluster.use(starting: false) { cluster in
        let upgrade = try await RollingUpgrade(cluster)
        try await upgrade.start()
        try await cluster.waitUntilServing()
        #expect(try await cluster.client.grantLease(.seconds(10)).timeToLive == 10_000)
        #expect(try await cluster.ctl("put", "a", "b", "--ttl", "10").code == 0)
        for command in [["lock", "job"], ["elect", "boss", "me"]] {
          #expect(
            try await cluster.kvctl(command + cluster.clientFlags + ["--", "true"]).code == 0)
        }
        // An old node must not put the session into the shared namespace.
        #expect(try cluster.http("POST /v1/websessions?prefix=shop/").status == 400)
        let id = try #require(JSONFields(try cluster.http("POST /v1/websessions").text)["id"])

        for node in cluster.ids { try await upgrade.restart(node, as: nil) }
        #expect(try cluster.http("GET /v1/websessions/\(id)").status == 200)
        let grant = ["lease", "grant", "10s"] + cluster.clientFlags
        #expect(try await cluster.run(upgrade.kvctl, grant).code == 0)
        let refused = try await cluster.run(
          upgrade.kvctl, ["cluster", "upgrade"] + cluster.clientFlags)
        #expect(refused.code == 1 && refused.errors.contains("received one from address 127."))
      }
    }
  }
}
