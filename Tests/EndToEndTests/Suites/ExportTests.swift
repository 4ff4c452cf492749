import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  /// A second Quoin cluster stands in for etcd. `scripts/trials/etcd-import` uses the real one.
  @Suite("Exports to etcd, and the roles and users of both directions")
  struct ExportTests {
    private struct Migration {
      let quoin: Cluster
      let etcd: Cluster

      static func use(raised: Bool = true, _ body: (Migration) async throws -> Void) async throws {
        try await Cluster.use(nodes: 1) { quoin in
          try await Cluster.use(nodes: 1) { etcd in
            if raised { try await etcd.client.raiseRevision(to: Revision(20_000_000_000)) }
            try await body(Migration(quoin: quoin, etcd: etcd))
          }
        }
      }

      func arguments(isExport: Bool = true) -> [String] {
        (isExport ? ["export", "--to-etcd"] : ["import", "--from-etcd"])
          + [etcd.endpoint(1).description] + quoin.clientFlags
      }

      /// Adds a key with a lease of its own to Quoin, as a lock's waiter does.
      func enqueue(_ keys: String...) async throws {
        for key in keys {
          let lease = try await quoin.client.grantLease(.seconds(600)).id
          try await quoin.client.put(key, "", lease: lease)
        }
      }

      /// etcd's keys under `lock/`, by create revision. No two may share one.
      func queue() async throws -> [String] {
        let items = try await etcd.client.page(RangeQuery(range: .prefix("lock/"))).items
        #expect(Set(items.map(\.createRevision)).count == items.count)
        return items.sorted { $0.createRevision < $1.createRevision }.map(\.keyText)
      }
    }

    /// An unoptimized node on a busy machine takes many seconds to hash a password.
    private func patientClient(_ cluster: Cluster) -> KeyValueClient {
      KeyValueClient(ClientConfiguration(endpoints: [cluster.endpoint(1)], deadline: .seconds(120)))
    }

    @Test("an export changes nothing until etcd's revision is higher, and says how to raise it")
    func lowRevision() async throws {
      try await Migration.use(raised: false) { migration in
        try await migration.enqueue("lock/a")
        let run = try await migration.quoin.kvctl(migration.arguments())
        #expect(run.code == 2 && run.errors.contains("--bump-revision 20000000000"), "\(run)")
        #expect(try await migration.etcd.readAll("").isEmpty)
        #expect(try await migration.etcd.client.leases().isEmpty)
      }
    }

    @Test("a lock's queue keeps its order and its leases, also for waiters that arrive later")
    func lockQueue() async throws {
      try await Migration.use { migration in
        let (quoin, etcd) = (migration.quoin, migration.etcd)
        try await migration.enqueue("lock/m", "lock/z", "lock/a")
        try await quoin.client.put("plain", "v")
        let run = try quoin.launch(
          try ExecutablePaths.find().kvctl, migration.arguments() + ["--follow", "-o", "json"])
        _ = try await eventually("the initial copy is done") {
          TextFile.read(run.outputPrefix + ".out").contains("copied") ? true : nil
        }
        // The export receives these waiters in one batch.
        run.process.signal(SIGSTOP)
        try await migration.enqueue("lock/y", "lock/b", "lock/c")
        for number in [SIGINT, SIGCONT] { run.process.signal(number) }
        let done = try await run.finish()
        #expect(done.output.contains(#"{"event":"verified","keys":7,"leases":6}"#), "\(done)")
        #expect(try await migration.queue() == ["m", "z", "a", "y", "b", "c"].map { "lock/" + $0 })
        let holder = try #require(try await quoin.client.get("lock/m")?.lease)
        try await etcd.client.revokeLease(holder)
        #expect(try await migration.queue().first == "lock/z")
      }
    }

    @Test("a repeated export restores the order of a queue that has changed")
    func changedQueue() async throws {
      try await Migration.use { migration in
        let quoin = migration.quoin
        try await migration.enqueue("lock/a", "lock/b", "lock/c")
        #expect(try await quoin.kvctl(migration.arguments()).code == 0)
        let lease = try await quoin.client.get("lock/a")?.lease
        try await quoin.client.delete(.key(Array("lock/a".utf8)[...]))
        try await quoin.client.put("lock/a", "", lease: lease)
        try await migration.etcd.client.delete(.key(Array("lock/b".utf8)[...]))
        let run = try await quoin.kvctl(migration.arguments())
        #expect(run.code == 0, "\(run)")
        #expect(try await migration.queue() == ["lock/b", "lock/c", "lock/a"])
      }
    }

    @Test("keys that etcd kept from before an import get revisions above Quoin's")
    func oldCopies() async throws {
      try await Migration.use(raised: false) { migration in
        let (quoin, etcd) = (migration.quoin, migration.etcd)
        for key in ["same", "again"] { try await etcd.client.put(key, "v") }
        #expect(try await quoin.kvctl(migration.arguments(isExport: false)).code == 0)
        try await quoin.client.delete(.key(Array("again".utf8)[...]))
        try await quoin.client.put("again", "v")
        try await etcd.client.raiseRevision(to: Revision(40_000_000_000))
        #expect(try await quoin.kvctl(migration.arguments()).code == 0)
        for key in ["same", "again"].map({ Array($0.utf8)[...] }) {
          let original = try #require(try await quoin.client.get(key))
          let copy = try #require(try await etcd.client.get(key))
          #expect(copy.modRevision > original.modRevision)
          #expect(copy.createRevision >= original.createRevision)
        }
      }
    }

    @Test("an export overwrites and deletes etcd's own keys only if asked to")
    func ownKeys() async throws {
      try await Migration.use { migration in
        let (quoin, etcd) = (migration.quoin, migration.etcd)
        try await quoin.client.put("db", "new")
        for key in ["db", "other"] { try await etcd.client.put(key, "old") }
        let run = try await quoin.kvctl(migration.arguments())
        #expect(run.code == 2 && run.errors.contains("'db'"), "\(run)")
        #expect(try await quoin.kvctl(migration.arguments() + ["db", "--prune"]).code == 2)
        #expect(try await etcd.readAll("") == ["db": "old", "other": "old"])
        #expect(try await quoin.kvctl(migration.arguments() + ["--overwrite"]).code == 0)
        #expect(try await etcd.readAll("") == ["db": "new", "other": "old"])
        #expect(try await quoin.kvctl(migration.arguments() + ["--prune"]).code == 0)
        #expect(try await etcd.readAll("") == ["db": "new"])
      }
    }

    @Test("roles and users are created, but none is changed or widened", arguments: [true, false])
    func accounts(isExport: Bool) async throws {
      try await Migration.use(raised: isExport) { migration in
        let (quoin, etcd) = (patientClient(migration.quoin), patientClient(migration.etcd))
        let (source, target) = isExport ? (quoin, etcd) : (etcd, quoin)
        for role in ["app", "ops"] {
          try await source.addRole(role)
          try await source.grantPermission(.write, on: .prefix(role + "/"), toRole: role)
        }
        try await source.addUser("ann", password: "secret", roles: ["app", "ops"])
        for user in ["bob", "root"] {
          try await source.addUser(user, password: nil, roles: ["app"])
        }
        try await target.addRole("ops")
        try await target.grantPermission(.readAndWrite, on: .all, toRole: "ops")
        try await target.addUser("bob", password: "kept")
        let arguments = migration.arguments(isExport: isExport)
        #expect(try await migration.quoin.kvctl(arguments + ["--skip-users"]).code == 0)
        #expect(try await target.users().count == 1)
        let run = try await migration.quoin.kvctl(arguments)
        #expect(run.code == 0 && run.output.contains("user passwd NAME): ann\n"), "\(run)")
        for warning in ["kept role ops", "kept user bob", "ann was not granted role ops"] {
          #expect(run.errors.contains(warning), "\(run)")
        }
        let (users, roles) = try await (target.users(), target.roles())
        #expect(users.map(\.name) == ["ann", "bob"] && users.map(\.roles) == [["app"], []])
        // Only in etcd does a user need a password from the start, to be given another later.
        #expect(users.first?.hasPassword == isExport)
        let permissions = ["app", "ops"].map { name in roles.first { $0.name == name }?.permissions
        }
        #expect(permissions[0] == [Permission(.write, on: .prefix("app/"))])
        #expect(permissions[1] == [Permission(.readAndWrite, on: .all)])
      }
    }

    @Test("access that the source withdraws during a copy is withdrawn", arguments: [true, false])
    func withdrawn(isExport: Bool) async throws {
      try await Migration.use(raised: isExport) { migration in
        let (quoin, etcd) = (patientClient(migration.quoin), patientClient(migration.etcd))
        let (source, target) = isExport ? (quoin, etcd) : (etcd, quoin)
        for role in ["app", "ops"] {
          try await source.addRole(role)
          try await source.grantPermission(.readAndWrite, on: .prefix("a/"), toRole: role)
        }
        for user in ["ann", "gone"] {
          try await source.addUser(user, password: nil, roles: ["app", "ops"])
        }
        try await target.addUser("local", password: nil)
        let run = try migration.quoin.launch(
          ExecutablePaths.find().kvctl, migration.arguments(isExport: isExport) + ["--follow"])
        _ = try await eventually("the users are copied") {
          TextFile.read(run.outputPrefix + ".out").contains("2 users") ? true : nil
        }
        try await source.removeUser("gone")
        try await source.removeRole("ops")
        try await source.grantPermission(.read, on: .prefix("a/"), toRole: "app")
        run.process.signal(SIGINT)
        let result = try await run.finish()
        #expect(result.code == 0 && result.errors.contains("kept user local"), "\(result)")
        let (users, roles) = try await (target.users(), target.roles())
        #expect(users.map(\.name) == ["ann", "local"] && users.first?.roles == ["app"])
        #expect(roles.map(\.permissions) == [[Permission(.read, on: .prefix("a/"))]])
      }
    }

    @Test("an import by a user who may only read keys copies them, and says what it left out")
    func readOnlyUser() async throws {
      try await Migration.use(raised: false) { migration in
        let etcd = patientClient(migration.etcd)
        try await etcd.put("a", "1")
        try await etcd.addRole("reader")
        try await etcd.grantPermission(.read, on: .all, toRole: "reader")
        try await etcd.addUser("ann", password: "secret", roles: ["reader"])
        try await etcd.enableAuthentication(rootPassword: "other")
        let run = try await migration.quoin.kvctl(
          migration.arguments(isExport: false) + ["--etcd-user", "ann:secret"])
        #expect(run.code == 0 && run.errors.contains("users were not copied"), "\(run)")
        #expect(run.errors.contains("serves anyone; run kvctl auth enable"), "\(run)")
        #expect(try await migration.quoin.readAll("") == ["a": "1"])
      }
    }
  }
}
