import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Compatibility with releases")
  enum ReleaseTests {}
}

extension EndToEnd.ReleaseTests {
  @Suite("67a7e5d, level 1")
  struct Level1Tests {
    private let release = ReleaseFixture.level1

    @Test("its data opens whole, with its history")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.openData(in: cluster)
        let old = try await cluster.ctl("get", "app/config/1", "--revision", "45")
        #expect(old.output == "third", "\(old.errors)")
        #expect(try await cluster.client.put("after", "x").revision == Revision(3081))
        try await cluster.waitForConvergence()
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await cluster.restore(release.directory + "/before.snap")
        #expect(try await cluster.ctl("ls", "--count").output == "3043\n")
      }
    }
  }

  @Suite("d29a9eb, level 2")
  struct Level2Tests {
    private let release = ReleaseFixture.level2

    @Test("its data opens whole: keys, history, leases, counters, service addresses")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.openData(in: cluster)
        #expect(try await cluster.client.put("after", "x").revision == Revision(134))
        #expect(try await cluster.ctl("get", "late-config", "--revision", "130").output == "first")
        try await expectObjects(count: 2, in: cluster)
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await cluster.restore(release.directory + "/before.snap")
        #expect(try await cluster.ctl("ls", "--count").output == "63\n")
        try await expectObjects(count: 1, in: cluster)
      }
    }

    @Test("its backup directory restores, to its end and to a point in time")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await release.restoreBackups(
          in: cluster, newest: "125 keys at revision 133,",
          earlier: ("2027-01-09 12:12:20Z", "63 keys at revision 68,"))
        try await expectObjects(count: 2, in: cluster)
      }
    }

    private func expectObjects(count: Int, in cluster: Cluster) async throws {
      let objects = [(name: "early", lease: 137 as UInt64), (name: "late", lease: 281)][..<count]
      #expect(try await cluster.client.serviceAddresses().addresses.count == count)
      for (name, lease) in objects {
        #expect(try await cluster.client.serviceAddresses().address(name).name == name)
        #expect(try await cluster.client.get("\(name)-leased")?.lease?.number == lease)
        #expect(try await cluster.client.get("\(name)-count")?.valueText == "5")
      }
    }
  }

  @Suite("d29a9eb, level 3")
  struct Level3Tests {
    private let release = ReleaseFixture.level3
    private let root = ReleaseFixture.root

    @Test("its data opens whole: keys, history, users, roles, leases, locks, service addresses")
    func data() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.openData(in: cluster)
        try await expectObjects(["early", "late"], in: cluster)
        for (key, revision) in [("early-config", "1502"), ("late-config", "3008")] {
          let old = try await cluster.ctl("get", key, "--revision", revision)
          #expect(old.output == "first", "\(old.errors)")
        }
        #expect(try await cluster.client.put("after", "x").revision == Revision(3014))
        try await cluster.waitForConvergence()
      }
    }

    @Test("its snapshot restores")
    func snapshot() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await cluster.restore(release.directory + "/before.snap")
        // The snapshot was taken before authentication was enabled.
        try await cluster.client.enableAuthentication(rootPassword: "example")
        cluster.logIn(root)
        #expect(try await cluster.ctl("ls", "--count").output == "1393\n")
        try await expectObjects(["early"], in: cluster)
      }
    }

    @Test("its backup directory restores, to its end and to a point in time")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        cluster.logIn(root)
        try await release.restoreBackups(
          in: cluster, newest: "2,785 keys at revision 3013,",
          earlier: ("2026-12-25 11:36:53Z", "as of 2026-12-25 11:36:53 UTC"))
        try await expectObjects(["early", "late"], in: cluster)
      }
    }

    /// The release's data has one of each object in the snapshot, "early", and one that is only in
    /// the log, "late".
    private func expectObjects(_ names: [String], in cluster: Cluster) async throws {
      let lines = names.map { $0 + "\n" }.joined()
      #expect(try await cluster.ctl("role", "ls").output == lines)
      #expect(try await cluster.ctl("user", "ls").output == lines + "root\n")
      let leases = try await cluster.ctl("lease", "ls").output.split(separator: "\n")
      #expect(leases == ["3011", "3014", "6047", "6050"].prefix(2 * names.count).map { $0[...] })
      let addresses = try await cluster.ctl("address", "ls", "-o", "json").output
      let expected = [("10.77.0.101", 3011, 1506), ("10.77.0.102", 6047, 3012)]
      for (name, (address, lease, token)) in zip(names, expected) {
        #expect(addresses.contains(#""address":"\#(address)","name":"\#(name)""#))
        #expect(try await cluster.client.get("\(name)-leased")?.lease?.number == UInt64(lease))
        #expect(try await cluster.client.get("\(name)-config")?.version == 2)
        let connection = try RawConnection(cluster.endpoint(1))
        // The credentials are `root:example` in base64.
        try connection.send(
          "GET /v1/locks/\(name)-lock HTTP/1.1\r\nHost: localhost\r\n"
            + "Authorization: Basic cm9vdDpleGFtcGxl\r\n\r\n")
        #expect(try connection.reply()?.text.contains(#""token":\#(token),"#) == true)
        cluster.logIn(Cluster.Credentials(user: name, password: "example"))
        #expect(try await cluster.client.get("\(name)/1")?.valueText == "value 1 grüße")
        let denied = await #expect(throws: ClientError.self) {
          try await cluster.client.put("\(name)/1", "x")
        }
        #expect(denied?.code == .permissionDenied)
        cluster.logIn(root)
      }
    }
  }
}
