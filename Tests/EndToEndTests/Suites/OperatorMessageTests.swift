import ClusterHarness
import KeyValueClient
import Testing

extension EndToEnd {
  @Suite("Messages for operators")
  struct OperatorMessageTests {
    @Test("status shows the VIP although only a witness is queried")
    func witness() async throws {
      try await Cluster.use { cluster in
        #expect(try await cluster.stop(3) == .exit(0))
        let witness = try cluster.launch(
          try ExecutablePaths.find().kvnode,
          [
            "--node-id", "3", "--node-data", cluster.directory(3), "--node-witness", "on",
            "--listen-client", "\(cluster.endpoint(3))", "--listen-peer", "\(cluster.host):7393",
          ])
        defer { witness.process.killAndWait() }
        let status = try await eventually("status shows the VIP's holder") { () -> String? in
          let run = try await cluster.kvctl(["status", "--endpoints", "\(cluster.endpoint(3))"])
          return run.output.contains("witness") && run.output.contains("held by n")
            ? run.output : nil
        }
        let vip = try await cluster.ctl("vip", "status").output
        #expect(status.contains("APPLIED") && vip.contains("MAC"), "a pipe gets all columns")
        #expect(cluster.ids.allSatisfy { !cluster.log(of: $0).contains("[IPv4]") })
      }
    }

    @Test("after the CA has changed, logs and kvctl name the cause and the next step")
    func otherCA() async throws {
      try await Cluster.use(starting: false) { cluster in
        let other = cluster.scratch.path + "/other"
        let layout = cluster.layout.map { $0 == cluster.data ? other : $0 }
        for layout in [cluster.layout, layout] {
          try #require(try await cluster.kvctl(["cluster", "init", "--secure"] + layout).code == 0)
        }
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.encryptedClient().enableAuthentication(rootPassword: "secret")
        let programs = try ExecutablePaths.find()
        func kvctl(_ arguments: String...) async throws -> Cluster.CommandResult {
          let home = ["HOME=\(cluster.scratch.path)", "XDG_CONFIG_HOME=\(cluster.scratch.path)"]
          return try await cluster.run(
            "/usr/bin/env", home + [programs.kvctl] + arguments)
        }
        let ca = cluster.directory(3) + "/tls/authority.pem"
        let login = try await kvctl(
          "login", "\(cluster.endpoint(3))", "root:secret", "--cacert", ca)
        try #require(login.code == 0, "\(login.errors)")
        #expect(try await kvctl("login", "root:secret").errors == "logged in as root\n")
        #expect(try await kvctl("logout").errors.contains("kvctl context unset"))
        for command in [try await kvctl("get", "a"), try await kvctl("status")] {
          #expect(command.errors.contains("kvctl context unset"), "\(command.errors)")
        }

        #expect(try await cluster.stop(3) == .exit(0))
        let foreign = try cluster.launch(programs.kvnode, ["--config", other + "/n3/node.yaml"])
        defer { foreign.process.killAndWait() }
        let log = try await eventually("the node rejects its peers") { () -> String? in
          let log = TextFile.read(foreign.outputPrefix + ".err")
          return log.contains("not signed by this cluster's CA") ? log : nil
        }
        #expect(!(log + cluster.log(of: 1)).contains("SSL"))
        let errors = try await kvctl("get", "greeting", "--timeout", "1s").errors
        #expect(
          errors.contains("kvctl login https://") && !errors.contains("--cacert"), "\(errors)")
      }
    }
  }
}
