import Certificates
import ClientProtocol
import Foundation
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("A security setting takes effect or stops the start")
  struct SecuritySettingsTests {
    private func secure(_ body: (Cluster) async throws -> Void) async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try await body(cluster)
      }
    }

    /// Writes a client certificate for root, and returns the variables that name it.
    private func issue(in cluster: Cluster, at date: Date = Date()) throws -> [String] {
      let folder = CertificateFolder(in: cluster.directory(1))
      let root = try #require(try folder.authority()).issue(to: .user("root"), at: date, life: 600)
      let path = cluster.folder.path + "/root"
      try root.chainText.write(toFile: path + ".pem", atomically: true, encoding: .utf8)
      try root.keyText.write(toFile: path + ".key", atomically: true, encoding: .utf8)
      return [
        "QUOIN_CACERT=\(folder.authorityFile)", "QUOIN_CERT=\(path).pem", "QUOIN_KEY=\(path).key",
      ]
    }

    private func begin(
      _ cluster: Cluster, _ variables: [String], _ words: [String]
    ) throws -> Cluster.Started {
      let place = ["QUOIN_ENDPOINTS=\(cluster.endpoint(1))", "XDG_CONFIG_HOME=\(cluster.data)"]
      return try cluster.begin(
        "/usr/bin/env", variables + place + [try #require(Programs.found).kvctl] + words)
    }

    private func wait(for text: String, in file: String) async throws {
      _ = try await eventually("\(file) has \(text)", within: .seconds(20)) {
        Folder.text(file).contains(text) ? true : nil
      }
    }

    private func refuses(_ cluster: Cluster, _ flags: [String], naming word: String) async throws {
      let run = try cluster.begin(
        try #require(Programs.found).kvnode, ["--config", cluster.configuration(1)] + flags)
      let ending = try? await run.process.waitUntilEnded(within: .seconds(10))
      #expect(ending == .exit(1) && Folder.text(run.files + ".err").contains(word), "\(flags)")
    }

    @Test("kvnode does not start with a setting that it would ignore, or with half its TLS files")
    func start() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await cluster.create()
        try await refuses(cluster, ["--tls-ask", "required"], naming: "tls.ask")
        try await refuses(
          cluster, ["--audit-file", cluster.data + "/no/log"], naming: "audit.file")
      }
      try await secure { cluster in
        try await refuses(
          cluster, ["--tls-users", cluster.configuration(1)], naming: "contains no certificate")
        unlink(cluster.directory(1) + "/tls/authority.pem")
        try await refuses(cluster, [], naming: "authority.pem is missing")
      }
    }

    @Test("a running node does not fall back to plain connections")
    func noDowngrade() async throws {
      try await secure { cluster in
        try cluster.start(1)
        let client = try cluster.encryptedClient()
        _ = try? await client.status()
        Folder.remove(cluster.directory(1) + "/tls")
        try await wait(for: "cannot change the TLS mode", in: cluster.folder.path + "/node1.log")
        let plain = cluster.client(at: cluster.endpoint(1))
        let error = await #expect(throws: ClientError.self) { try await plain.get("k") }
        #expect(error?.message.contains("use https://") == true)
      }
    }

    @Test("kvctl combines flags and variables, and a watch's command can use both")
    func variables() async throws {
      try await secure { cluster in
        try cluster.start(1, ["--tls-ask", "required"])
        let (variables, kvctl) = (try issue(in: cluster), try #require(Programs.found).kvctl)
        let authority = cluster.directory(1) + "/tls/authority.pem"
        let words = ["put", "k", "v", "--cacert", authority, "--timeout", "10s"]
        let put = try await begin(cluster, variables, words).finish()
        #expect(put.code == 0, "\(put.errors)")
        let handler = ["sh", "-c", #"echo "$QUOIN_KEY=$("$0" get "$QUOIN_KEY")""#, kvctl]
        let watch = try begin(cluster, variables, ["watch", "k", "--from", "1", "--"] + handler)
        try await wait(for: "k=v", in: watch.files + ".out")
        watch.process.end()
      }
    }

    @Test("a watch uses replaced certificate files, and ends with the cause once they are rejected")
    func rotation() async throws {
      try await secure { cluster in
        try cluster.start(1)
        let variables = try issue(in: cluster)
        _ = try await begin(cluster, variables, ["put", "k", "v", "--timeout", "20s"]).finish()
        let watch = try begin(cluster, variables, ["watch", "k", "--from", "1", "--timeout", "1s"])
        try await wait(for: "k\tv", in: watch.files + ".out")
        _ = try issue(in: cluster, at: Date() - 1200)
        try cluster.start(1)
        #expect(try await watch.process.waitUntilEnded(within: .seconds(20)) == .exit(4))
        #expect(Folder.text(watch.files + ".err").contains("client certificate has expired"))
        let lock = try begin(cluster, variables, ["lock", "l", "--timeout", "300ms"])
        #expect(try await lock.process.waitUntilEnded(within: .seconds(20)) == .exit(4))
      }
    }

    @Test("a watch goes on with a changed password file")
    func password() async throws {
      try await secure { cluster in
        try cluster.start(1)
        // kvctl looks for the TLS files of the node that listens at its endpoint.
        _ = try await eventually("the node listens") {
          cluster.log(of: 1).contains("serves clients at") ? true : nil
        }
        func run(_ words: String...) async throws {
          let run = try await begin(cluster, [], words + ["--timeout", "30s"]).finish()
          try #require(run.code == 0, "\(words): \(run.errors)")
        }
        let file = cluster.folder.path + "/password"
        try "the first one\n".write(toFile: file, atomically: true, encoding: .utf8)
        try await run("auth", "enable", "--password-file", file)
        try await run("user", "add", "ann", "--password-file", file)
        try await run("user", "grant", "ann", "root")
        try await run("put", "k", "old")
        let watch = try begin(
          cluster, ["QUOIN_USER=ann", "QUOIN_PASSWORD_FILE=\(file)"],
          ["watch", "k", "--from", "1", "--timeout", "30s"])
        try await wait(for: "old", in: watch.files + ".out")
        try "another one\n".write(toFile: file, atomically: true, encoding: .utf8)
        try await run("user", "passwd", "ann", "--password-file", file)
        try await run("put", "k", "new")
        try await wait(for: "new", in: watch.files + ".out")
        watch.process.end()
      }
    }
  }
}
