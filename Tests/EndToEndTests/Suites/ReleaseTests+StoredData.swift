import ClusterHarness
import KeyValueClient
import RaftTypes
import TestTraits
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

    @Test(
      "beside 0.4.0 at level 5, a node waits and names the command that ends the wait",
      ReleasedBinaries.arePresent)
    func behindTheGate() async throws {
      try await Cluster.use(starting: false) { cluster in
        let (release, old) = (ReleaseFixture.level5, try await cluster.unpackReleased("kvnode"))
        try await release.installData(in: cluster)
        try release.launch([1, 2], in: cluster, as: old)
        try await cluster.waitUntilServing()
        try release.launch([3], in: cluster)
        let node = cluster.client(at: cluster.endpoint(3), deadline: .seconds(15))
        _ = try await eventually("the node says why it is not ready") {
          let reply = try? cluster.http("GET /readyz?verbose", at: 3)
          return reply?.status == 503 && reply?.text.contains("cluster upgrade") == true
            ? true : nil
        }
        // On a busy host, the first check of the password can outlast an attempt, and a write's
        // outcome would then be unknown. A read is repeated.
        _ = try await node.get("new")
        let error = try await #require(throws: ClientError.self) { try await node.put("new", "x") }
        #expect(error.outcome == .notApplied, "\(error)")
        #expect(error.message.contains("cluster upgrade"))
        let status = try await cluster.ctl("status")
        #expect(status.output.contains("serves only from feature level 6"), "\(status.output)")
        #expect(!status.output.contains("in progress"))
        let wait = try await cluster.ctl("cluster", "wait", "--timeout", "2s")
        #expect(wait.code == 1 && wait.errors.contains("needs kvctl cluster upgrade"), "\(wait)")

        #expect(try await node.upgrade() == .oldestLive)
        try await release.expectKeys(in: cluster)
        try await node.put("new", "x")
        try await cluster.waitForConvergence()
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
