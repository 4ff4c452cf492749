import ClientProtocol
import ClusterHarness
import Foundation
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Encrypted connections")
  struct EncryptionTests {
    @Test("a secure cluster serves only TLS, explains that to plain clients, and fails over")
    func secure() async throws {
      try await Cluster.use(starting: false) { cluster in
        let created = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try #require(created.code == 0, "\(created.errors)")
        for id in cluster.ids { try cluster.start(id) }
        let client = try cluster.encryptedClient()
        try await client.put("greeting", "hello")
        #expect(try await client.get("greeting")?.valueText == "hello")

        let plain = cluster.client(at: cluster.endpoint(1), deadline: .seconds(2))
        let rejection = await #expect(throws: ClientError.self) { try await plain.get("greeting") }
        #expect(rejection?.message.contains("use https://") ?? false)

        let leader = try #require(try await client.status().leader)
        try cluster.kill(Int(leader.number))
        try await client.put("greeting", "again")
        #expect(try await client.get("greeting")?.valueText == "again")
      }
    }

    @Test("with TLS between members, a killed leader is replaced before any election timeout")
    func earlyElection() async throws {
      // The wan profile's election timeout is at least 2 s, so one faster failover proves an early
      // election. A busy machine can delay any single attempt.
      _ = try await eventually("a failover beats the election timeout") {
        try await failoverTime() < .milliseconds(1700) ? true : nil
      }
    }

    private func failoverTime() async throws -> Duration {
      var elapsed = Duration.zero
      try await Cluster.use(starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        for id in cluster.ids { try cluster.start(id, ["--profile", "wan"]) }
        let client = try cluster.encryptedClient()
        let leader = try await eventually("all nodes follow one leader") {
          (try? await client.status()).flatMap { $0.canLose == 1 ? $0.leader : nil }
        }
        try await client.put("greeting", "hello")

        let startTime = ContinuousClock.now
        try cluster.kill(Int(leader.number))
        try await client.put("greeting", "again", ifUnknown: .sendAgain)
        elapsed = .now - startTime
      }
      return elapsed
    }

    @Test("kvctl finds the certificates of this machine's nodes by itself")
    func certificateDiscovery() async throws {
      try await Cluster.use(starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.encryptedClient().put("greeting", "hello")
        let addresses = cluster.endpoints.map(\.description).joined(separator: ",")
        let got = try await cluster.kvctl(["get", "greeting", "--endpoints", addresses])
        #expect(got.code == 0, "\(got.errors)")
        #expect(got.output.hasPrefix("hello"))
        // The commands below connect to the nodes' advertised addresses.
        _ = try await eventually("all nodes have met") {
          (try? await cluster.encryptedClient().status().canLose) == 1 ? true : nil
        }
        for arguments in [
          ["snapshot", "save", cluster.scratch.path + "/saved"], ["leader", "move"],
        ] {
          let run = try await cluster.kvctl(arguments + ["--endpoints", addresses])
          #expect(run.code == 0, "\(arguments): \(run.errors)")
        }
      }
    }

    @Test("a plain port tells a client with TLS what is wrong")
    func plainPort() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        var endpoint = cluster.endpoint(1)
        endpoint.isSecure = true
        let client = cluster.client(at: endpoint, deadline: .seconds(2))
        let rejection = await #expect(throws: ClientError.self) { try await client.get("greeting") }
        #expect(rejection?.message.contains("use http://") ?? false, "\(rejection?.message ?? "")")
      }
    }

    @Test("a running cluster migrates to TLS without failing a request")
    func onlineMigration() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("greeting", "hello")
        let writer = Task {
          var count = 0
          while !Task.isCancelled {
            count += 1
            try await cluster.client.put("count", "\(count)")
          }
          return count
        }
        let term = try await cluster.client.status().nodes.map(\.term).max()
        let half = try await cluster.kvctl(
          ["cluster", "secure", "--data", cluster.data, "--keep-plain-clients"])
        #expect(half.code == 0, "\(half.errors)")
        writer.cancel()
        #expect(try await writer.value > 0)
        #expect(try await cluster.client.status().nodes.map(\.term).max() == term, "no election")
        let whole = try await cluster.kvctl(["cluster", "secure", "--data", cluster.data])
        #expect(whole.code == 0, "\(whole.errors)")
        #expect(try await cluster.encryptedClient().get("greeting")?.valueText == "hello")
      }
    }

    @Test("another machine joins with a single-use token")
    func joining() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        try cluster.start(1)
        let client = try cluster.encryptedClient()
        try await client.put("greeting", "hello")
        let created = try await cluster.kvctl(["member", "token", "--data", cluster.data])
        #expect(created.code == 0, "\(created.errors)")
        let token = try #require(created.output.split(whereSeparator: \.isWhitespace).last)
        let other = cluster.scratch.path + "/other"
        let options = [
          "--host", cluster.host, "--client-port", "7482", "--peer-port", "7492", "--detach",
        ]
        let joined = try await cluster.kvctl(
          ["member", "join", String(token), "--data", other] + options)
        #expect(joined.code == 0, "\(joined.errors)")
        let members = try await client.members().members
        #expect(members.map(\.id) == [NodeID(1), NodeID(2)])
        let again = try await cluster.kvctl(
          ["member", "join", String(token), "--data", other + "2"] + options)
        #expect(again.code != 0)
        #expect(again.errors.contains("with kvctl member token"), "\(again.errors)")
        let ended = try await cluster.kvctl(["cluster", "down", "--data", other])
        #expect(ended.code == 0)
      }
    }

    @Test("a machine joins a node that shows its own certificate and requires one of clients")
    func ownCertificate() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        let other = cluster.scratch.path + "/other"
        // Another cluster's node has a certificate from a CA that this one does not know.
        _ = try await cluster.kvctl(["cluster", "init", "--secure", "--data", other + "-ca"])
        let tls = other + "-ca/n1/tls"
        try cluster.start(
          1,
          [
            "--tls-certificate", tls + "/node.pem", "--tls-key", tls + "/node.key", "--tls-ask",
            "required",
          ])
        let token = try await eventually("a token is made") {
          let created = try await cluster.kvctl(["member", "token", "--data", cluster.data])
          return created.code == 0 ? created.output.split(whereSeparator: \.isWhitespace).last : nil
        }
        let joined = try await cluster.kvctl([
          "member", "join", String(token), "--data", other, "--host", cluster.host, "--client-port",
          "7482", "--peer-port", "7492", "--detach",
        ])
        _ = try await cluster.kvctl(["cluster", "down", "--data", other])
        #expect(joined.code == 0, "\(joined.errors)")
      }
    }

    @Test("the CA is rotated while the cluster serves, and the old one is no good afterwards")
    func rotation() async throws {
      try await Cluster.use(starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        for id in cluster.ids { try cluster.start(id) }
        try await cluster.encryptedClient().put("greeting", "hello")
        let old = cluster.scratch.path + "/old.pem"
        try FileManager.default.copyItem(
          atPath: cluster.directory(1) + "/tls/authority.pem", toPath: old)
        let rotate = ["ca", "rotate", "--data", cluster.data]
        let started = try await cluster.kvctl(rotate)
        try #require(started.code == 0, "\(started.errors)")
        #expect(try await cluster.ctl("get", "greeting", "--cacert", old).code == 0)
        let updated = try cluster.encryptedClient()
        let finished = try await cluster.kvctl(rotate + ["--finish"])
        try #require(finished.code == 0, "\(finished.errors)")
        try await updated.put("greeting", "again")
        let stale = try await cluster.ctl("get", "greeting", "--cacert", old, "--timeout", "1s")
        #expect(stale.code == 4 && stale.errors.contains("CA"), "\(stale)")
        for id in cluster.ids {
          #expect(try await cluster.stop(id) == .exit(0))
          try cluster.start(id)
        }
        #expect(try await updated.get("greeting")?.valueText == "again")
      }
    }

    @Test("cluster up --secure says what a cluster from init --secure lacks")
    func upAfterInit() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        let up = try await cluster.kvctl(
          ["cluster", "up", "--secure", "--detach"] + cluster.layout)
        #expect(up.code == 2 && up.errors.contains("has no root-password"), "\(up.errors)")
      }
    }

    @Test("cluster up --secure makes a cluster that only root gets into, also after a restart")
    func rootOnly() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let up = try await cluster.kvctl(
          ["cluster", "up", "--secure", "--detach"] + cluster.layout)
        _ = try await cluster.kvctl(["cluster", "down", "--data", cluster.data])
        #expect(up.code == 0, "\(up.errors)")
        try cluster.start(1)
        let anonymous = try cluster.encryptedClient()
        let rejection = await #expect(throws: ClientError.self) {
          try await anonymous.put("a", "1")
        }
        #expect(rejection?.code == .unauthenticated)
        let password = TextFile.read(cluster.data + "/root-password").dropLast()
        let put = try await cluster.ctl("put", "a", "1", "--user", "root:\(password)")
        #expect(put.code == 0, "\(put.errors)")
        let wrong = try await cluster.ctl("status", "--user", "root:wrong")
        #expect(wrong.code != 0 && wrong.errors.contains("password"), "\(wrong.errors)")
        try cluster.kill(1)
        let recreated = try await cluster.kvctl(
          ["cluster", "up", "--fresh", "--detach"] + cluster.layout)
        _ = try await cluster.kvctl(["cluster", "down", "--data", cluster.data])
        #expect(recreated.code == 0, "\(recreated.errors)")
      }
    }
  }
}

extension Cluster {
  /// Returns a client that trusts only this cluster's CA.
  func encryptedClient() throws -> KeyValueClient {
    let addresses = endpoints.map { endpoint in
      var copy = endpoint
      copy.isSecure = true
      return copy
    }
    var configuration = ClientConfiguration(endpoints: addresses, deadline: .seconds(20))
    configuration.encryption.authority = try String(
      contentsOfFile: directory(1) + "/tls/authority.pem", encoding: .utf8)
    return KeyValueClient(configuration)
  }
}
