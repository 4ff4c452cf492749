import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd.ReleaseTests {
  @Suite("The stored data of every release")
  struct StoredDataTests {
    private static let fixtures: [ReleaseFixture] = [
      .level1, .level2, .level3, .level4, .level5, .level6, .killed,
    ]

    @Test("two of three nodes serve it, and all three reach the newest level", arguments: fixtures)
    func twoOfThree(release: ReleaseFixture) async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.installData(in: cluster)
        try await release.start([1, 3], in: cluster)
        try await release.start([2], in: cluster)
        try await raiseLevel(of: cluster)
        try await cluster.waitForConvergence()
        try await release.expectKeys(in: cluster)
      }
    }

    @Test("a cluster is recovered from one node", arguments: fixtures)
    func recovered(release: ReleaseFixture) async throws {
      try await Cluster.use(starting: false) { cluster in
        try await release.installData(in: cluster)
        let recovered = try await cluster.kvctl(["recover", "apply", cluster.directory(3), "--yes"])
        try #require(recovered.code == 0, "\(recovered.errors)")
        try await release.start([3], in: cluster)
        try await raiseLevel(of: cluster)
        try await release.expectKeys(in: cluster)
      }
    }

    @Test("an upgrade that stops at level 6 says that it has raised the level")
    func partialRaise() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await ReleaseFixture.level2.openData(in: cluster)
        #expect(try cluster.http("POST /v1/leases", #"{"ttl":60000}"#).status == 200)
        let errors = try await eventually("only the TTL holds up the upgrade") { () -> String? in
          let errors = try await cluster.ctl("cluster", "upgrade").errors
          return errors.contains("feature level 6") ? errors : nil
        }
        #expect(errors.contains("was raised to feature level 6"))
      }
    }

    @Test(
      "nodes renew the expired certificates of a TLS directory under the same CA",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func encrypted() async throws {
      try await Cluster.expectOnMachine(
        """
        tar -xJf '\(ReleaseFixture.encrypted.dataArchive)'; cp n1/tls/authority.pem ca.pem
        for n in 1 2 3; do kvnode --config n$n/node.yaml 2>log$n & done
        get() { curl -fsS -m 5 --cacert ca.pem https://10.77.0.1:738$1/v1/kv/kept | grep yes; }
        for n in 1 2 3; do within get $n; done
        """)
    }

    @Test(
      "a pin survives a reboot into this version, and its hook runs",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func pinned() async throws {
      try await Cluster.expectOnMachine(
        """
        tar -xJf '\(ReleaseFixture.pinned.dataArchive)'
        mkdir programs; printf '#!/bin/sh\\necho "$@" >>%s/calls\\n' $PWD >programs/note
        chmod 755 programs/note
        vipguard --socket $PWD/guard --networks 10.77.0.0/24 2>guard.log & within test -S guard
        kvnode --config n1/node.yaml --vip-guard $PWD/guard --addresses-networks 10.77.0.0/24 \\
          --addresses-programs $PWD/programs 2>log &
        export QUOIN_ENDPOINTS=10.77.0.1:7381
        within has 10.77.0.80; within grep '^claim 10.77.0.80 web' calls
        kvctl address ls | grep '1, pinned'
        kvctl address unpin web --timeout 30s; kvctl address rm web
        within eval 'tail -1 calls | grep ^release'; within eval '! has 10.77.0.80'
        """)
    }

    private func raiseLevel(of cluster: Cluster) async throws {
      _ = try await eventually("the status shows the newest level") { () -> Bool? in
        guard try await cluster.ctl("cluster", "upgrade").code == 0 else { return nil }
        return try await cluster.client.status().level == .newest ? true : nil
      }
    }
  }
}
