import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Reverting, importing and restoring keys")
  struct RevertAndImportTests {
    @Test("a revert puts back what changed, what was deleted, and deletes what is newer")
    func revert() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("a", "1")
        try await cluster.client.put("same", "0")
        let before = try await cluster.client.put("b", "2").revision
        try await cluster.client.put("a", "3")
        try await cluster.client.put("c", "4")
        #expect(try await cluster.ctl("del", "b").code == 0)
        let dryRun = try await cluster.ctl(
          "revert", "", "--dry-run", "--revision", "\(before.number)")
        #expect(dryRun.output == "put\ta\nput\tb\ndelete\tc\n")
        let rejected = try await cluster.ctl("revert", "", "--revision", "\(before.number)")
        #expect(rejected.code == 2 && rejected.errors.contains("--all"))
        let done = try await cluster.ctl("revert", "", "--all", "--revision", "\(before.number)")
        #expect(done.output.hasPrefix("restored 2 keys and deleted 1"), "\(done.errors)")
        #expect(try await cluster.ctl("ls", "--values").output == "a\t1\nb\t2\nsame\t0\n")
        let history = try await cluster.ctl("history", "c").output
        #expect(history.contains("(deleted)") && history.contains("4"))
        let newest = try await cluster.ctl("history", "a", "--limit", "1")
        #expect(newest.code == 0 && newest.errors.contains("stopped at --limit 1"))
      }
    }

    @Test("a revert neither restores a released lock nor removes a held one")
    func locks() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let old = try await cluster.client.lock("shop/l")
        try await old.release()
        let new = try await cluster.client.lock("shop/l")
        let done = try await cluster.ctl("revert", "shop/", "--revision", "\(old.token.number)")
        #expect(done.output.contains("2 keys attached to a lease"))
        let then = try await cluster.client.put("owner", "nobody").revision
        try await cluster.client.put("owner", "me", lease: new.lease.id)
        let kept = try await cluster.ctl(
          "revert", "--single-key", "owner", "--revision", "\(then.number)")
        #expect(kept.code == 1 && kept.errors.contains("has or had a lease"), "\(kept)")
        #expect(try await cluster.client.get("owner")?.lease == new.lease.id)
        try await cluster.client.put("k", "mine", holding: new.proof)
        #expect(try await cluster.ctl("export", "shop/").output.contains(#""lease":"#))
        #expect(try await cluster.ctl("export", "shop/", "--skip-leased").output.isEmpty)
        try await new.release()
      }
    }

    @Test("an import copies the keys and leases of a cluster that speaks etcd's API")
    func fromEtcd() async throws {
      try await Cluster.use(nodes: 1) { source in
        try await Cluster.use(nodes: 1) { cluster in
          let lease = try await source.client.grantLease(.seconds(60)).id
          for number in 0..<1200 { try await source.client.put("k\(number)", "\(number)") }
          try await source.client.put("leased", "here", lease: lease)
          try await source.client.put("k999", "again")
          let copied = try await cluster.ctl(
            "import", "--from-etcd", source.endpoint(1).description)
          for key in ["k999", "k1000"].map({ Array($0.utf8)[...] }) {
            let (here, there) = try await (cluster.client.get(key), source.client.get(key))
            #expect(
              here?.createRevision == there?.createRevision && here?.version == there?.version)
          }
          #expect(copied.output.hasPrefix("copied 1,201 keys"), "\(copied.errors)")
          #expect(try await cluster.client.get("k1199")?.valueText == "1199")
          #expect(try await cluster.client.get("leased")?.lease == lease)
          let last = try await source.client.put("k0", "there").revision
          #expect(try #require(try await cluster.client.get("k0")).modRevision > last)
        }
      }
    }

    @Test("an import logs in to its source, and says when it must")
    func importWithUser() async throws {
      try await Cluster.use(nodes: 1) { source in
        try await source.client.put("a", "1")
        for (path, body) in [
          ("user/add", #"{"name":"root","password":"s3cret"}"#),
          ("user/grant", #"{"user":"root","role":"root"}"#), ("enable", "{}"),
        ] {
          let connection = try RawConnection(source.endpoint(1))
          try connection.send(
            "POST /v3/auth/\(path) HTTP/1.1\r\nHost: localhost\r\n"
              + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
          try #require(try connection.reply()?.status == 200)
        }
        try await Cluster.use(nodes: 1) { cluster in
          let arguments =
            ["import", "--from-etcd", source.endpoint(1).description] + cluster.clientFlags
          #expect(try await cluster.kvctl(arguments).errors.contains("specify --etcd-user"))
          let wrong = try await cluster.kvctl(arguments + ["--etcd-user", "root:other"])
          #expect(wrong.code != 0 && wrong.errors.contains("invalid user name or password"))
          let copied = try await cluster.kvctl(arguments + ["--etcd-user", "root:s3cret"])
          #expect(copied.output.hasPrefix("copied 1 key"), "\(copied.errors)")
        }
      }
    }

    @Test("an import recognizes its own leases, and rejects a different lease with the same ID")
    func leaseNumbers() async throws {
      try await Cluster.use(nodes: 1) { source in
        try await Cluster.use(nodes: 1) { cluster in
          let arguments =
            ["import", "--from-etcd", source.endpoint(1).description] + cluster.clientFlags
          let lease = try await source.client.grantLease(.seconds(60)).id
          try await source.client.put("there", "v", lease: lease)
          for _ in 0..<2 { #expect(try await cluster.kvctl(arguments).code == 0) }
          try await cluster.client.delete(.all, all: true)
          try await cluster.client.put("here", "v", lease: lease)
          let rejected = try await cluster.kvctl(arguments)
          #expect(rejected.code == 1 && rejected.errors.contains("as a different lease"))
          #expect(try await cluster.client.get("there") == nil)
        }
      }
    }

    @Test("an import that follows copies its backlog when it is interrupted")
    func backlog() async throws {
      try await Cluster.use(nodes: 1) { source in
        try await Cluster.use(nodes: 1) { cluster in
          let run = try cluster.launch(
            try ExecutablePaths.find().kvctl,
            ["import", "--follow", "--from-etcd", source.endpoint(1).description]
              + cluster.clientFlags)
          _ = try await eventually("it follows") {
            TextFile.read(run.outputPrefix + ".out").contains("copied") ? true : nil
          }
          run.process.signal(SIGSTOP)
          let value = String(repeating: "v", count: 1 << 20)
          for number in 0..<12 { try await source.client.put("k\(number)", value) }
          for number in [SIGINT, SIGCONT] { run.process.signal(number) }
          let done = try await run.finish()
          #expect(done.code == 0, "\(done.errors)")
          #expect(try await cluster.client.get("k11") != nil)
        }
      }
    }

    @Test("a saved snapshot brings a prefix back, and a damaged one changes nothing")
    func snapshotPrefix() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let (file, cut) = (cluster.scratch.path + "/saved", cluster.scratch.path + "/cut")
        for key in ["a/1", "a/2", "b"] { try await cluster.client.put(key, "old") }
        #expect(try await cluster.ctl("snapshot", "save").errors.contains("only on the nodes"))
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        for key in ["a/1", "a/3", "b"] { try await cluster.client.put(key, "new") }
        #expect(try await cluster.ctl("del", "a/2").code == 0)
        _ = try await cluster.run("/bin/sh", ["-c", "head -c 250 '\(file)' >'\(cut)'"])
        let attempts = [
          ([cut], 1), ([file, "--at", "1s"], 2), ([file + "?"], 2), ([file, "--dry-run"], 0),
          ([file, "--prefix=b"], 2),
        ]
        for (words, code) in attempts {
          let endpoints = ["--endpoints", "\(cluster.endpoint(1))"]
          let run = try await cluster.kvctl(["restore", "--prefix", "a/"] + words + endpoints)
          #expect(run.code == code, "\(words): \(run.errors)")
        }
        #expect(try await cluster.ctl("del", "--prefix", "a/", "--prefix", "b").code == 2)
        let typo = try await cluster.ctl("restore", file, "--prefix", "/a")
        #expect(typo.code == 3 && typo.errors.contains("no key has the prefix /a"), "\(typo)")
        #expect(try await cluster.ctl("ls", "--values").output == "a/1\tnew\na/3\tnew\nb\tnew\n")

        // The last bytes are a second copy of the header.
        _ = try await cluster.run("/bin/sh", ["-c", "head -c -1 '\(file)' >'\(cut)'"])
        let verified = try await cluster.kvctl(["snapshot", "verify", cut])
        #expect(verified.code == 1 && verified.errors.contains("can be restored"), "\(verified)")
        let done = try await cluster.ctl("restore", cut, "--prefix", "a/")
        #expect(done.code == 0 && !done.errors.contains("--at"), "\(done.errors)")
        #expect(try await cluster.ctl("ls", "--values").output == "a/1\told\na/2\told\nb\tnew\n")
      }
    }

    @Test("a restore reports the keys that it skips for a lease, and an interruption")
    func incompleteRestore() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.scratch.path + "/saved"
        try await cluster.client.put("a/1", "old")
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        #expect(try await cluster.ctl("put", "a/1", "new", "--ttl", "10m").code == 0)
        let restore = ["restore", file, "--prefix", "a/", "--timeout", "60s"] + cluster.clientFlags
        let preview = try await cluster.kvctl(restore + ["--dry-run"])
        #expect(preview.errors.contains("would skip 1 key"), "\(preview)")
        let done = try await cluster.kvctl(restore + ["-o", "json"])
        #expect(done.output.contains(#""skipped_leased":1"#), "\(done)")

        // Signals are asynchronous, so on a busy machine the restore can finish first.
        let stopped = try await eventually("the restore is interrupted") {
          let result = try await interrupt(restore, on: cluster)
          return result.code == 0 ? nil : result
        }
        #expect(stopped.code == 1 && stopped.errors.contains("interrupted: restored"), "\(stopped)")
      }
    }

    /// Sends SIGINT to kvctl while it waits for node 1.
    private func interrupt(_ arguments: [String], on cluster: Cluster) async throws
      -> Cluster.CommandResult
    {
      try cluster.signal(1, SIGSTOP)
      let run = try cluster.launch(ExecutablePaths.find().kvctl, arguments)
      _ = try await eventually("kvctl handles SIGINT") {
        let status = TextFile.read("/proc/\(run.process.pid)/status").split(separator: "\n")
        let caught = status.first { $0.hasPrefix("SigCgt:") }?.suffix(16) ?? ""
        return (UInt64(caught, radix: 16) ?? 0) & 1 << (SIGINT - 1) != 0 ? true : nil
      }
      run.process.signal(SIGINT)
      try cluster.signal(1, SIGCONT)
      return try await run.finish()
    }

    @Test("a restore that stops halfway says so, and can be repeated")
    func partialRestore() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.scratch.path + "/saved"
        for number in 0..<300 { try await cluster.client.put("a/\(number)", "old") }
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        #expect(try await cluster.ctl("del", "--prefix", "a/").code == 0)
        #expect(try await cluster.ctl("quota", "set", "a/", "--keys", "200").code == 0)
        let stopped = try await cluster.ctl("restore", file, "--prefix", "a/")
        #expect(stopped.code == 1 && stopped.errors.contains("only partly"), "\(stopped.errors)")
        #expect(try await cluster.ctl("quota", "rm", "a/").code == 0)
        #expect(try await cluster.ctl("restore", file, "--prefix", "a/").code == 0)
        #expect(try await cluster.ctl("ls", "a/", "--count").output == "300\n")
      }
    }

    @Test("a revert to a time that stops halfway names the revision to continue with")
    func partialRevert() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for number in 0..<300 { try await cluster.client.put("a/\(number)", "old") }
        // --at takes whole seconds, so one must lie between the puts and the deletion.
        let script = "sleep 1; printf %s \"$(date -u '+%F %TZ')\"; sleep 1"
        let then = try await cluster.run("/bin/sh", ["-c", script]).output
        #expect(try await cluster.ctl("del", "--prefix", "a/").code == 0)
        #expect(try await cluster.ctl("quota", "set", "a/", "--keys", "200").code == 0)
        let stopped = try await cluster.ctl("revert", "a/", "--at", then)
        let advice = stopped.errors.firstMatch(of: /pass --revision (\d+) instead of --at/)
        let revision = String(try #require(advice, "\(stopped)").1)
        #expect(try await cluster.ctl("quota", "rm", "a/").code == 0)
        #expect(try await cluster.ctl("revert", "a/", "--revision", revision).code == 0)
        #expect(try await cluster.ctl("ls", "a/", "--count").output == "300\n")
      }
    }

    @Test("a node's backups bring keys back whose history is gone, and make a snapshot")
    func backups() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let (backups, file) = (cluster.scratch.path + "/backups", cluster.scratch.path + "/then")
        try await cluster.create()
        try cluster.start(1, ["--backup-to", backups])
        try await cluster.waitUntilServing()
        _ = try await eventually("there is a snapshot") {
          Directory.names(in: backups).first { $0.hasSuffix(".snapshot") }
        }
        try await cluster.client.put("a/1", "old")
        _ = try await cluster.stop(1)
        try cluster.start(1)
        try await cluster.waitUntilServing()
        for key in ["a/1", "a/2", "b"] { try await cluster.client.put(key, "new") }
        #expect(try await cluster.ctl("compact", "--keep", "1").code == 0)
        let done = try await cluster.ctl("restore", backups, "--prefix", "a/")
        #expect(done.code == 0 && done.errors.contains("undoes later writes"), "\(done.errors)")
        #expect(try await cluster.ctl("ls", "--values").output == "a/1\told\nb\tnew\n")
        #expect(try await cluster.kvctl(["restore", backups, "--file", file]).code == 0)
        #expect(try await cluster.kvctl(["snapshot", "verify", file]).output.contains(" 1 key "))
        let first = try #require(Directory.names(in: backups).first { $0.hasSuffix(".snapshot") })
        let stale = try await cluster.ctl(
          "restore", "\(backups)/\(first)", "--prefix", "a/", "--dry-run")
        #expect(stale.errors.contains("pass its directory"), "\(stale.errors)")
        let early = try await cluster.kvctl(["restore", backups, "--at", "2h"])
        #expect(early.code == 1 && early.errors.contains("the backups begin at"))
      }
    }
  }
}
