import ClusterHarness
import Glibc
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("kvctl does only what was meant")
  struct SafeDefaultsTests {
    @Test(
      "an empty variable selects neither a cluster nor a user",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func emptyVariables() async throws {
      try await SecureSite.use { site in
        try site.start(1, 2, 3)
        try await site.retry("kvctl put app/first 1")
        let names = ["ENDPOINTS", "USER", "CACERT", "CERT", "KEY"].map { "QUOIN_\($0)=" }
        let others = [
          "unset QUOIN_ENDPOINTS; QUOIN_CONTEXT=", "QUOIN_USER=ann QUOIN_PASSWORD_FILE=",
        ]
        for variable in names + others {
          let result = try await site.sh("\(variable) kvctl put app/first 2")
          #expect(result.code == 2 && result.errors.contains(" is empty"), "\(variable) \(result)")
        }
        #expect(try await site.require("QUOIN_CONTEXT= kvctl get app/first") == "1")
      }
    }

    @Test(
      "off loopback, a password travels in plaintext only to http://",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func plaintext() async throws {
      try await SecureSite.use { site in
        try site.background(
          """
          python3 -c 'import socket
          server = socket.create_server(("10.77.0.1", 7579)); open("wire", "w")
          while True:
              with server.accept()[0] as peer, open("wire", "ab") as wire:
                  wire.write(peer.recv(9999))'
          """)
        try await site.retry("test -e wire")
        let commands = [
          "get a --user ann", "watch a --user ann", "status --user ann", "login ann",
          "snapshot save s --user ann", "bench get --user ann", "load password --user ann",
          "user add bob --password-file password", "user passwd ann --password-file password",
        ]
        let kvctl = "QUOIN_PASSWORD_FILE=password timeout 20 kvctl --timeout 1s"
        for command in commands {
          let result = try await site.sh("\(kvctl) --endpoints 10.77.0.1:7579 \(command)")
          #expect(result.errors.contains("write http://10.77.0.1:7579"), "\(command): \(result)")
        }
        try site.start(1, 2, 3)
        try await site.retry("kvctl put app/first 1")
        let source = try await site.sh("kvctl import --from-etcd 10.77.0.1:7579 --etcd-user ann:x")
        #expect(source.errors.contains("write http://10.77.0.1:7579"), "\(source)")
        #expect(TextFile.read(site.scratch + "/wire").isEmpty)
        _ = try await site.sh("\(kvctl) --endpoints http://10.77.0.1:7579 get a --user ann")
        #expect(TextFile.read(site.scratch + "/wire").contains("Authorization: Basic"))
      }
    }

    @Test("passwords and join tokens leave the process list")
    func processList() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        // A stopped node keeps every command waiting.
        try cluster.signal(1, SIGSTOP)
        defer { try? cluster.signal(1, SIGCONT) }
        let secret = String(repeating: "Planted0", count: 8)
        let flags = ["--endpoints", "\(cluster.endpoint(1))", "--timeout", "60s"]
        let commands = [
          ["get", "a", "--user", "ann:" + secret] + flags, ["--user=ann:" + secret, "ls"] + flags,
          ["login", "ann:" + secret] + flags,
          ["import", "--from-etcd", "127.0.0.1:1", "--etcd-user", "ann:" + secret] + flags,
          [
            "member", "join", "\(cluster.endpoint(1))/\(secret)", "--data",
            cluster.scratch.path + "/new",
          ],
        ]
        for words in commands {
          let process = try cluster.launch(ExecutablePaths.find().kvctl, words).process
          defer { process.killAndWait() }
          let line = try await eventually("\(words[0]) hides its secret") {
            let line = TextFile.read("/proc/\(process.pid)/cmdline")
            return line.contains("xxxxxxxx") ? line : nil
          }
          #expect(!line.contains("Planted"))
        }
      }
    }

    @Test(
      "a join token can come from standard input",
      .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
    func tokenOnStandardInput() async throws {
      try await SecureSite.use { site in
        try site.start(1, 2, 3)
        try await site.retry("kvctl put app/first 1")
        let join =
          "kvctl member join - --data new --host 127.0.0.1 --detach "
          + "--client-port 7601 --peer-port 7602"
        #expect(try await site.sh("echo none | \(join)").errors.contains("not a join token"))
        let joined = try await site.sh(
          """
          token=$(kvctl member token --data \(site.cluster.data))
          trap 'kvctl cluster down --data new' EXIT
          printf '\\357\\273\\277%s\\r\\n' "$token" | \(join)
          """)
        #expect(joined.code == 0 && joined.output.contains("node 4"), "\(joined)")
      }
    }

    @Test("one key is reverted or restored without its neighbors, and a typo is an error")
    func singleKey() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.scratch.path + "/saved"
        try await cluster.client.put("users/1", "ann")
        let good = "\(try await cluster.client.put("users/10", "bob").revision.number)"
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        for undo in [["revert", "--revision", good], ["restore", file]] {
          for key in ["users/1", "users/10", "users/11"] {
            try await cluster.client.put(key, "new")
          }
          let done = try await cluster.kvctl(
            undo + ["--single-key", "users/1"] + cluster.clientFlags)
          #expect(done.code == 0, "\(done)")
          for typo in [
            ["--single-key", "users/"], ["--prefix", "usres/"],
            ["--prefix", "usres/", "--dry-run"],
          ] {
            let result = try await cluster.kvctl(undo + typo + cluster.clientFlags)
            #expect(result.code == 3 && result.errors.contains("then or now"), "\(result)")
          }
          let listed = try await cluster.ctl("ls", "--values").output
          #expect(listed == "users/1\tann\nusers/10\tnew\nusers/11\tnew\n")
        }
        #expect(try await cluster.ctl("revert", "users/1", "--revision", good).code == 2)
        #expect(try await cluster.ctl("del", "--start", "users/10").code == 2)
        #expect(
          try await cluster.ctl("del", "--start", "users/10", "--all").output.hasPrefix(
            "deleted 2,"))
      }
    }

    @Test("a role gets all keys only with --all")
    func allKeys() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.addRole("audit")
        for keys in [["", "--prefix"], ["", "--end", "m"]] {
          let permit = ["role", "permit", "audit", "read"] + keys + cluster.clientFlags
          #expect(try await cluster.kvctl(permit).code == 2)
          #expect(try await cluster.kvctl(permit + ["--all"]).code == 0)
        }
        let granted = try await cluster.client.roles().first { $0.name == "audit" }?.permissions
        #expect(granted?.count == 2 && granted?.contains { $0.range == .all } == true)
      }
    }

    @Test("keys are restored from another cluster only on request")
    func origin() async throws {
      try await Cluster.use(nodes: 1) { staging in
        let file = staging.scratch.path + "/saved"
        try await staging.client.put("shop/1", "test")
        #expect(try await staging.ctl("snapshot", "save", file).code == 0)
        try await Cluster.use(nodes: 1) { cluster in
          try await cluster.client.put("shop/1", "real")
          let refused = try await cluster.ctl("restore", file, "--prefix", "shop/")
          #expect(
            refused.code == 1 && refused.errors.contains("--from-other-cluster"), "\(refused)")
          #expect(try await cluster.client.get("shop/1") == "real")
          _ = try await cluster.ctl("restore", file, "--prefix", "shop/", "--from-other-cluster")
          #expect(try await cluster.client.get("shop/1") == "test")
        }
      }
    }
  }
}
