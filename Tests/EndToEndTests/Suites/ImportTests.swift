import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Completeness of imports from etcd")
  struct ImportTests {
    /// Two single-node clusters. The source serves etcd's API, so it stands in for etcd.
    private struct Migration {
      let source: Cluster
      let target: Cluster

      static func use(_ body: (Migration) async throws -> Void) async throws {
        try await Cluster.use(nodes: 1) { source in
          try await Cluster.use(nodes: 1) { try await body(Migration(source: source, target: $0)) }
        }
      }

      var arguments: [String] {
        ["import", "--from-etcd", source.endpoint(1).description] + target.clientFlags
      }

      /// Returns after the initial copy.
      func follow() async throws -> Cluster.RunningCommand {
        let run = try target.launch(
          try ExecutablePaths.find().kvctl, arguments + ["--follow"])
        _ = try await eventually("the initial copy is done") {
          TextFile.read(run.outputPrefix + ".out").contains("copied") ? true : nil
        }
        return run
      }

      func finish(_ run: Cluster.RunningCommand) async throws {
        run.process.signal(SIGINT)
        let done = try await run.finish()
        #expect(done.code == 0, "\(done.errors)")
      }

      /// Grants a lease in the source, and attaches `key` to it.
      func grant(_ id: UInt64, seconds: UInt64, key: String? = nil) async throws {
        let connection = try RawConnection(source.endpoint(1))
        let body = #"{"ID":"\#(id)","TTL":"\#(seconds)"}"#
        try connection.send(
          "POST /v3/lease/grant HTTP/1.1\r\nHost: localhost\r\n"
            + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
        try #require(try connection.reply()?.status == 200)
        if let key { try await source.client.put(key, "v", lease: LeaseID(id)) }
      }

      func waitUntilCopied(_ key: String) async throws {
        _ = try await eventually("\(key) is copied") { try await target.client.get(key) }
      }

      /// The target's lease IDs and their TTLs in seconds.
      func leases() async throws -> [UInt64: UInt64] {
        let all = try await target.client.leases()
        return Dictionary(uniqueKeysWithValues: all.map { ($0.id.number, $0.timeToLive / 1000) })
      }
    }

    @Test("leases without keys are copied, at the start and while following")
    func emptyLeases() async throws {
      try await Migration.use { migration in
        for id: UInt64 in [1, 2] { try await migration.grant(id, seconds: 600) }
        let run = try await migration.follow()
        try await migration.source.client.revokeLease(LeaseID(2))
        try await migration.grant(3, seconds: 300)
        try await migration.finish(run)
        #expect(try await migration.leases() == [1: 600, 3: 300])
      }
    }

    @Test("--prune rejects a source that has never stored a key")
    func pruneFromUnusedSource() async throws {
      try await Migration.use { migration in
        try await migration.target.client.put("kept", "v")
        let run = try await migration.target.kvctl(migration.arguments + ["--prune"])
        #expect(run.code == 2 && run.errors.contains("never stored a key"), "\(run.errors)")
        #expect(try await migration.target.readAll("") == ["kept": "v"])
      }
    }

    @Test("an import overwrites the cluster's own key only with --overwrite")
    func ownKey() async throws {
      try await Migration.use { migration in
        let (source, target) = (migration.source.client, migration.target)
        try await source.put("db", "staging")
        try await target.client.put("db", "production")
        let run = try await target.kvctl(migration.arguments)
        #expect(run.code == 2 && run.errors.contains("'db'"), "\(run.errors)")
        #expect(try await target.readAll("") == ["db": "production"])
        #expect(try await target.kvctl(migration.arguments + ["--overwrite"]).code == 0)
        #expect(try await target.readAll("") == ["db": "staging"])
      }
    }

    @Test("an import does not discard old values unasked", arguments: [true, false])
    func ownHistory(isDeleted: Bool) async throws {
      try await Migration.use { migration in
        let target = migration.target
        try await target.client.put("own", "old")
        _ = try await isDeleted ? target.ctl("del", "own") : target.ctl("put", "own", "new")
        let run = try await target.kvctl(migration.arguments)
        #expect(run.code == 2 && run.errors.contains("history"), "\(run.errors)")
        #expect(try await target.ctl("history", "own").output.contains("old"))
      }
    }

    @Test("a repeated import updates its copies, but not one that a client has changed since")
    func changedCopy() async throws {
      try await Migration.use { migration in
        let (source, target) = (migration.source.client, migration.target)
        for key in ["a", "b"] { try await source.put(key, "1") }
        #expect(try await target.kvctl(migration.arguments).code == 0)
        try await source.delete(.key(Array("b".utf8)[...]))
        for key in ["a", "a", "b"] { try await source.put(key, "2") }
        #expect(try await target.kvctl(migration.arguments).code == 0)
        try await target.client.put("a", "mine")
        for value in ["3", "4"] { try await source.put("a", value) }
        #expect(try await target.kvctl(migration.arguments).code == 2)
        #expect(try await target.readAll("") == ["a": "mine", "b": "2"])
      }
    }

    @Test("an import that follows stops before it overwrites the cluster's own key")
    func ownKeyWhileFollowing() async throws {
      try await Migration.use { migration in
        try await migration.target.client.put("own", "mine")
        let run = try await migration.follow()
        try await migration.source.client.put("own", "theirs")
        run.process.signal(SIGINT)
        #expect(try await run.finish().code == 1)
        #expect(try await migration.target.readAll("") == ["own": "mine"])
      }
    }

    @Test("a short lease that is granted while following is renewed in time")
    func shortLease() async throws {
      try await Migration.use { migration in
        try await migration.grant(1, seconds: 600, key: "long")
        let run = try await migration.follow()
        // Let the import schedule its renewals while only the long lease exists.
        try await Task.sleep(for: .seconds(1))
        try await migration.grant(2, seconds: 2, key: "short")
        try await migration.waitUntilCopied("short")
        let copied = try await migration.target.client.get("short")
        for _ in 0..<16 {
          try await migration.source.client.renewLease(LeaseID(2))
          try await Task.sleep(for: .milliseconds(250))
        }
        #expect(try await migration.target.client.get("short") == copied)
        try await migration.finish(run)
      }
    }

    @Test("a lease ID that is granted again gets its new TTL and keys")
    func reusedID() async throws {
      try await Migration.use { migration in
        try await migration.grant(1, seconds: 600, key: "old")
        let run = try await migration.follow()
        run.process.signal(SIGSTOP)
        try await migration.grant(2, seconds: 600, key: "brief")
        for id: UInt64 in [1, 2] { try await migration.source.client.revokeLease(LeaseID(id)) }
        try await migration.grant(1, seconds: 90, key: "new")
        run.process.signal(SIGCONT)
        try await migration.waitUntilCopied("new")
        try await migration.grant(2, seconds: 70, key: "again")
        try await migration.finish(run)
        #expect(try await migration.target.readAll("") == ["new": "v", "again": "v"])
        #expect(try await migration.leases() == [1: 90, 2: 70])
      }
    }

    @Test("keys and leases that the destination loses meanwhile are copied again")
    func repairs() async throws {
      try await Migration.use { migration in
        let (source, target) = (migration.source.client, migration.target.client)
        try await migration.grant(1, seconds: 600, key: "leased")
        try await migration.grant(2, seconds: 600)
        for key in ["deleted", "changed"] { try await source.put(key, "v") }
        let run = try await migration.follow()
        try await target.revokeLease(LeaseID(1))
        try await source.put("later", "v", lease: LeaseID(1))
        try await migration.waitUntilCopied("leased")
        try await target.revokeLease(LeaseID(2))
        try await target.delete(.key(Array("deleted".utf8)[...]))
        try await target.put("changed", "other")
        try await migration.finish(run)
        #expect(try await migration.target.readAll("") == migration.source.readAll(""))
        #expect(try await migration.leases() == [1: 600, 2: 600])
      }
    }

    @Test("a repeated import names the keys that the source lacks, and only --prune deletes them")
    func prune() async throws {
      try await Migration.use { migration in
        let (source, target) = (migration.source.client, migration.target)
        try await migration.grant(1, seconds: 600, key: "a-gone")
        for key in ["kept", "z-gone"] { try await source.put(key, "v") }
        #expect(try await target.kvctl(migration.arguments).code == 0)
        for key in ["a-gone", "z-gone"] { try await source.delete(.key(Array(key.utf8)[...])) }
        let repeated = try await target.kvctl(migration.arguments)
        #expect(repeated.code == 0 && repeated.errors.contains("'a-gone', 'z-gone'"))
        #expect(try await target.readAll("").count == 3)
        try await source.revokeLease(LeaseID(1))
        try await migration.grant(1, seconds: 90)
        let pruned = try await target.kvctl(migration.arguments + ["--prune"])
        #expect(pruned.code == 0 && pruned.output.contains("deleted"), "\(pruned.errors)")
        #expect(try await target.readAll("") == ["kept": "v"])
        #expect(try await migration.leases() == [1: 90])
      }
    }

    @Test("an import fails if a client still writes to the source at the end")
    func activeWriter() async throws {
      try await Migration.use { migration in
        // Verifying these keys takes long enough for the writer to get ahead.
        for number in 0..<300 { try await migration.source.client.put("k\(number)", "v") }
        let run = try await migration.follow()
        let writer = Task { [client = migration.source.client] in
          while !Task.isCancelled { try await client.put("busy", "v") }
        }
        defer { writer.cancel() }
        try await migration.waitUntilCopied("busy")
        run.process.signal(SIGINT)
        let done = try await run.finish()
        #expect(done.code == 1 && done.errors.contains("still writing"), "\(done.errors)")
      }
    }
  }
}
