import BinaryCodec
import ClientProtocol
import ClusterHarness
import KeyValueClient
import Testing

@testable import EtcdAPI
@testable import HTTPAPI

extension EndToEnd {
  @Suite("Whatever a cluster accepts, it can restart from, restore, export and import")
  struct SizeLimitTests {
    private struct StoredItem: Equatable {
      let key: Bytes
      let value: Bytes
      var lease: LeaseID?
    }

    /// Routes that store nothing of client-chosen size: they read, delete, or set a flag or a
    /// number. A new route must be added here or to `CallsAtLimits`.
    private static let fixedSizeRoutes =
      [
        "compact", "login", "snapshot", "vip/announce", "auth/enable", "auth/disable",
        "users/{name}/revoke", "roles/{name}/forbid", "addresses/{address}/move", "cluster/join",
        "cluster/ca", "cluster/upgrade", "cluster/leader/transfer", "cluster/members/{id}/promote",
        "cluster/members/{id}/demote", "cluster/members/{id}/undrain", "auth/revoke-tokens",
        "cluster/epochs/dismiss", "addresses/{address}/pin", "addresses/{address}/unpin",
        "addresses/{address}/force-pin", "addresses/{address}/force-unpin",
        "addresses/{address}/take",
        "addresses/{address}/release", "auth/password",
        "users/{name}/revoke-tokens", "users/{name}/certificate",
      ].map { "POST /v1/\($0)" }
      + [
        "{key}", "watch", "kv/range", "kv/deleterange", "kv/compaction", "lease/revoke",
        "lease/timetolive", "lease/leases", "lock/unlock", "election/resign", "election/leader",
        "election/observe", "auth/enable", "auth/disable", "auth/status", "auth/authenticate",
        "auth/user/get", "auth/user/list", "auth/user/delete", "auth/user/revoke", "auth/role/get",
        "auth/role/list", "auth/role/delete", "auth/role/revoke", "cluster/member/list",
        "cluster/member/add", "cluster/member/update", "cluster/member/remove",
        "cluster/member/promote", "maintenance/status", "maintenance/alarm",
        "maintenance/defragment", "maintenance/hash", "maintenance/hashkv", "maintenance/snapshot",
        "maintenance/transfer-leadership", "maintenance/downgrade",
      ].map { "POST /v3/\($0)" }

    private func keys(of cluster: Cluster) async throws -> [StoredItem] {
      let client = cluster.client(
        at: cluster.endpoint(1), deadline: .seconds(60), replyTimeout: .seconds(60))
      var keys: [StoredItem] = []
      for try await item in client.range(RangeQuery(range: .all)) {
        keys.append(StoredItem(key: item.key, value: item.value, lease: item.lease))
      }
      return keys
    }

    private func expect(_ wanted: [StoredItem], in cluster: Cluster, after step: String)
      async throws
    {
      let found = try await keys(of: cluster)
      // Compare outside `#expect`, which would print megabytes on failure.
      let isSame = found == wanted
      #expect(isSame, "after \(step): \(found.count) keys, and \(wanted.count) were stored")
    }

    @discardableResult
    private func run(_ cluster: Cluster, _ arguments: String...) async throws -> String {
      let run = try await cluster.kvctl(arguments + cluster.clientFlags + ["--timeout", "60s"])
      let (code, errors) = (run.code, run.errors)
      try #require(code == 0, "\(arguments): \(errors)")
      return run.output
    }

    private func deleteAll(in cluster: Cluster) async throws {
      try await cluster.client.delete(.all, all: true)
    }

    @Test("every call that creates state, at the size limits", arguments: [1] as [UInt64])
    func everyCall(seed: UInt64) async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let backups = cluster.scratch.path + "/backups"
        try await cluster.create()
        try cluster.start(1, ["--backup-to", backups])
        try await cluster.waitUntilServing()
        _ = try await eventually("there is a snapshot") {
          Directory.names(in: backups).first { $0.hasSuffix(".snapshot") }
        }
        var calls = CallsAtLimits(cluster, seed: seed)
        try calls.makeAll()
        expectEveryRoute(in: calls.called)
        let stored = try await keys(of: cluster)
        let roles = try await run(cluster, "role", "ls")

        let file = cluster.scratch.path + "/saved"
        try await run(cluster, "snapshot", "save", file)
        #expect(try await cluster.kvctl(["snapshot", "verify", file]).code == 0)
        _ = try await cluster.stop(1)
        try cluster.start(1)
        try await cluster.waitUntilServing()
        try await expect(stored, in: cluster, after: "a restart")
        #expect(try await run(cluster, "role", "ls") == roles)

        try await copy(stored, from: cluster)
        let revision = try await cluster.client.status().revision
        let unleased = stored.filter { $0.lease == nil }
        try await deleteAll(in: cluster)
        try await run(cluster, "restore", backups, "--prefix", "", "--all")
        try await expect(unleased, in: cluster, after: "restore --prefix")
        try await deleteAll(in: cluster)
        try await run(cluster, "revert", "", "--all", "--revision", "\(revision.number)")
        try await expect(unleased, in: cluster, after: "revert")
        try await restore(file, stored)
      }
    }

    @Test("responses and watches arrive although JSON makes their values six times as large")
    func escapedPage() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let client = cluster.client(
          at: cluster.endpoint(1), deadline: .seconds(60), replyTimeout: .seconds(60))
        let sizes = [
          SizeLimits.valueBytes, SizeLimits.valueBytes, 1_040_000, SizeLimits.valueBytes,
        ]
        for (number, size) in sizes.enumerated() {
          try await client.put([UInt8(number)], Bytes(repeating: 0, count: size))
        }
        let connection = try RawConnection(cluster.endpoint(1), timeout: 60)
        let read = #"{"range":{"key":"\u0000"}},{"range":{"key":"\u0001"}}"#
        let puts = [1, 3].map { #"{"put":{"key":"\u000\#($0)","value":"","prev":true}}"# }
        let body = #"{"success":[\#(read),\#(puts.joined(separator: ","))]}"#
        try connection.send(
          "POST /v1/txn HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(body.count)\r\n\r\n\(body)"
        )
        try #require(try connection.reply()?.status == 200)
        var found: [Int?] = []
        for try await change in client.watch(.all, from: Revision(1)) {
          found += change.events.map { $0.item?.value.count }
          if found.count >= sizes.count { break }
        }
        #expect(found == sizes)
      }
    }

    private func expectEveryRoute(in called: Set<String>) {
      let routes = Routes.table.filter { $0.method == .post || $0.method == .put }
        .map { "\($0.method == .put ? "PUT" : "POST") \($0.path.description)" }
      let methods = RPCMethods.all.compactMap(\.gatewayPaths.first).map { "POST /v3\($0)" }
      let missing = Set(routes + methods).subtracting(called).subtracting(Self.fixedSizeRoutes)
      #expect(missing.isEmpty, "add them to CallsAtLimits")
    }

    private func copy(_ stored: [StoredItem], from source: Cluster) async throws {
      try await Cluster.use(nodes: 1) { target in
        try await run(target, "import", "--from-etcd", source.endpoint(1).description)
        try await expect(stored, in: target, after: "import --from-etcd")
        try await deleteAll(in: target)
        let file = target.scratch.path + "/export"
        try TestDirectory.write(Array(try await run(source, "export").utf8), to: file)
        try await run(target, "import", file, "--include-leased")
        try await expect(
          stored.map { StoredItem(key: $0.key, value: $0.value) }, in: target, after: "import")
      }
    }

    private func restore(_ file: String, _ stored: [StoredItem]) async throws {
      try await Cluster.use(nodes: 1, starting: false) { target in
        let created = try await target.kvctl([
          "snapshot", "restore", file, "--data", target.data, "--members",
          "1=\(target.host):7391/\(target.endpoint(1))", "--vip", target.vip.description,
        ])
        try #require(created.code == 0, "\(created.errors)")
        try target.start(1)
        try await target.waitUntilServing()
        try await expect(stored, in: target, after: "snapshot restore")
      }
    }
  }
}
