import Certificates
import ClientProtocol
import ClusterHarness
import Foundation
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("A security setting takes effect or stops the start")
  struct SecuritySettingsTests {
    private func withSecureCluster(_ body: (Cluster) async throws -> Void) async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try await body(cluster)
      }
    }

    /// Writes a client certificate for root, and returns the variables that name it.
    private func issue(in cluster: Cluster, at date: Date = Date()) throws -> [String] {
      let directory = CertificateDirectory(in: cluster.directory(1))
      let root = try #require(try directory.ca()).issue(to: .user("root"), at: date, validity: 600)
      let path = cluster.scratch.path + "/root"
      try root.chainText.write(toFile: path + ".pem", atomically: true, encoding: .utf8)
      try root.keyText.write(toFile: path + ".key", atomically: true, encoding: .utf8)
      return [
        "QUOIN_CACERT=\(directory.caFile)", "QUOIN_CERT=\(path).pem", "QUOIN_KEY=\(path).key",
      ]
    }

    private func launchKvctl(
      _ cluster: Cluster, _ variables: [String], _ arguments: [String]
    ) throws -> Cluster.RunningCommand {
      let environment = [
        "QUOIN_ENDPOINTS=\(cluster.endpoint(1))", "XDG_CONFIG_HOME=\(cluster.data)",
      ]
      return try cluster.launch(
        "/usr/bin/env",
        variables + environment + [try ExecutablePaths.find().kvctl] + arguments)
    }

    private func wait(for text: String, in file: String) async throws {
      _ = try await eventually("\(file) has \(text)", within: .seconds(20)) {
        TextFile.read(file).contains(text) ? true : nil
      }
    }

    private func expectStartFailure(_ cluster: Cluster, _ flags: [String], naming word: String)
      async throws
    {
      let run = try cluster.launch(
        try ExecutablePaths.find().kvnode, ["--config", cluster.configuration(1)] + flags)
      let exitStatus = try? await run.process.waitForExit(within: .seconds(10))
      #expect(
        exitStatus == .exit(1) && TextFile.read(run.outputPrefix + ".err").contains(word),
        "\(flags)")
    }

    @Test("kvnode does not start with a setting that it would ignore, or with half its TLS files")
    func start() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        try await cluster.create()
        try await expectStartFailure(cluster, ["--tls-ask", "required"], naming: "tls.ask")
        try await expectStartFailure(
          cluster, ["--audit-file", cluster.data + "/no/log"], naming: "audit.file")
      }
      try await withSecureCluster { cluster in
        try await expectStartFailure(
          cluster, ["--tls-users", cluster.configuration(1)], naming: "contains no certificate")
        unlink(cluster.directory(1) + "/tls/authority.pem")
        try await expectStartFailure(cluster, [], naming: "authority.pem is missing")
      }
    }

    @Test("a running node does not fall back to plain connections")
    func noDowngrade() async throws {
      try await withSecureCluster { cluster in
        try cluster.start(1)
        let client = try cluster.encryptedClient()
        _ = try? await client.status()
        let modes = cluster.directory(1) + "/tls/wanted"
        Directory.remove(cluster.directory(1) + "/tls")
        try await wait(for: "clients on", in: modes)
        // A file that is emptied in place does not return.
        try "".write(toFile: modes, atomically: false, encoding: .utf8)
        try await wait(for: "cannot change the TLS mode", in: cluster.scratch.path + "/node1.log")
        let plain = cluster.client(at: cluster.endpoint(1))
        let error = await #expect(throws: ClientError.self) { try await plain.get("k") }
        #expect(error?.message.contains("use https://") == true)
      }
    }

    @Test("kvctl combines flags and variables, and a watch's command can use both")
    func variables() async throws {
      try await withSecureCluster { cluster in
        try cluster.start(1, ["--tls-ask", "required"])
        let (variables, kvctl) = (try issue(in: cluster), try ExecutablePaths.find().kvctl)
        let caFile = cluster.directory(1) + "/tls/authority.pem"
        let arguments = ["put", "k", "v", "--cacert", caFile, "--timeout", "10s"]
        let put = try await launchKvctl(cluster, variables, arguments).finish()
        #expect(put.code == 0, "\(put.errors)")
        let handler = ["sh", "-c", #"echo "$QUOIN_KEY=$("$0" get "$QUOIN_KEY")""#, kvctl]
        let watch = try launchKvctl(
          cluster, variables, ["watch", "k", "--from", "1", "--"] + handler)
        try await wait(for: "k=v", in: watch.outputPrefix + ".out")
        watch.process.killAndWait()
      }
    }

    @Test("a watch uses replaced certificate files, and ends with the cause once they are rejected")
    func rotation() async throws {
      try await withSecureCluster { cluster in
        try cluster.start(1)
        let variables = try issue(in: cluster)
        _ = try await launchKvctl(cluster, variables, ["put", "k", "v", "--timeout", "20s"])
          .finish()
        let watch = try launchKvctl(
          cluster, variables, ["watch", "k", "--from", "1", "--timeout", "1s"])
        try await wait(for: "k\tv", in: watch.outputPrefix + ".out")
        _ = try issue(in: cluster, at: Date() - 1200)
        try cluster.start(1)
        #expect(try await watch.process.waitForExit(within: .seconds(20)) == .exit(4))
        #expect(
          TextFile.read(watch.outputPrefix + ".err").contains("client certificate has expired")
        )
        let lock = try launchKvctl(cluster, variables, ["lock", "l", "--timeout", "300ms"])
        #expect(try await lock.process.waitForExit(within: .seconds(20)) == .exit(4))
      }
    }

    @Test("a watch goes on with a changed password file")
    func password() async throws {
      try await withSecureCluster { cluster in
        try cluster.start(1)
        // kvctl looks for the TLS files of the node that listens at its endpoint.
        _ = try await eventually("the node listens") {
          cluster.log(of: 1).contains("serves clients at") ? true : nil
        }
        func run(_ arguments: String...) async throws {
          let run = try await launchKvctl(cluster, [], arguments + ["--timeout", "30s"]).finish()
          try #require(run.code == 0, "\(arguments): \(run.errors)")
        }
        let file = cluster.scratch.path + "/password"
        try "the first one\n".write(toFile: file, atomically: true, encoding: .utf8)
        try await run("auth", "enable", "--password-file", file)
        try await run("user", "add", "ann", "--password-file", file)
        try await run("user", "grant", "ann", "root")
        try await run("put", "k", "old")
        let watch = try launchKvctl(
          cluster, ["QUOIN_USER=ann", "QUOIN_PASSWORD_FILE=\(file)"],
          ["watch", "k", "--from", "1", "--timeout", "30s"])
        try await wait(for: "old", in: watch.outputPrefix + ".out")
        try "another one\n".write(toFile: file, atomically: true, encoding: .utf8)
        try await run("user", "passwd", "ann", "--password-file", file)
        try await run("put", "k", "new")
        try await wait(for: "new", in: watch.outputPrefix + ".out")
        watch.process.killAndWait()

        try "from Windows\r\n".write(toFile: file, atomically: true, encoding: .utf8)
        let arguments = ["user", "passwd", "ann", "--password-file", file, "--timeout", "30s"]
        let changed = try await launchKvctl(cluster, [], arguments).finish()
        #expect(changed.code == 0, "\(changed.errors)")
        try await run("get", "k", "--user", "ann:from Windows")
      }
    }
  }
}
