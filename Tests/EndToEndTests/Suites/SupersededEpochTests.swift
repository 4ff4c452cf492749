import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Two recovery epochs of one cluster")
  struct SupersededEpochTests {
    private func ctl(
      _ cluster: Cluster, on ids: [Int], _ arguments: String...
    ) async throws -> Cluster.CommandResult {
      let endpoints = ids.map { "\(cluster.endpoint($0))" }.joined(separator: ",")
      return try await cluster.kvctl(arguments + ["--endpoints", endpoints])
    }

    private func recover(_ cluster: Cluster, _ id: Int) async throws {
      try cluster.kill(id)
      let run = try await cluster.kvctl([
        "recover", "apply", cluster.directory(id), "--yes", "--ignore-running",
      ])
      try #require(run.code == 0, "\(run.errors)")
      try cluster.start(id)
    }

    private func waitForWrite(_ cluster: Cluster, on id: Int) async throws {
      _ = try await eventually("node \(id) accepts writes") {
        try await ctl(cluster, on: [id], "put", "a", "\(id)").code == 0 ? true : nil
      }
    }

    private func waitUntilSuperseded(_ cluster: Cluster, _ id: Int) async throws {
      _ = try await eventually("node \(id) rejects writes", within: .seconds(15)) {
        let run = try await ctl(cluster, on: [id], "put", "a", "lost", "--timeout", "1s")
        return run.code == 4 && run.errors.contains("superseded by recovery epoch 2") ? true : nil
      }
    }

    private func metrics(_ cluster: Cluster, _ id: Int) throws -> String {
      try RawConnection(cluster.endpoint(id)).exchange(.metrics)?.text ?? ""
    }

    /// Two ports of 127.0.0.1, which `localhost` shares with everything else on this machine.
    private static func freePorts() throws -> (UInt16, UInt16) {
      let sockets = (0..<2).map { _ in socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0) }
      defer { for descriptor in sockets { close(descriptor) } }
      let ports = try sockets.map { descriptor in
        var address = sockaddr_in(Endpoint(host: "127.0.0.1", port: 0))
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) {
          $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            bind(descriptor, $0, size) == 0 && getsockname(descriptor, $0, &size) == 0
          }
        }
        try #require(isBound)
        return UInt16(bigEndian: address.sin_port)
      }
      return (ports[0], ports[1])
    }

    @Test("status fails across two recoveries, and names each endpoint's")
    func status() async throws {
      try await Cluster.use { cluster in
        cluster.killAll()
        for id in [1, 2] {
          try await recover(cluster, id)
          try await waitForWrite(cluster, on: id)
        }
        for format in ["table", "json"] {
          let run = try await ctl(cluster, on: [1, 2], "status", "-o", format)
          #expect(run.code == 1 && run.output.isEmpty, "\(run.output)")
          for word in ["separate recoveries", "\(cluster.endpoint(1))", "\(cluster.endpoint(2))"] {
            #expect(run.errors.contains(word), "\(run.errors)")
          }
        }
      }
    }

    @Test("old voters stop serving, also after a restart, until the later epoch is dismissed")
    func superseded() async throws {
      try await Cluster.use { cluster in
        try await recover(cluster, 2)
        for id in [1, 3] { try await waitUntilSuperseded(cluster, id) }
        let rejection = try await eventually("node 2 logs why it rejects node 1") {
          cluster.log(of: 2).split(separator: "\n")
            .last { $0.contains("rejected a connection from node 1") }
        }
        #expect(rejection.contains("it belongs to recovery epoch 1 "))
        try cluster.kill(2)
        #expect(throws: RawConnection.SystemCallError.self) { try RawConnection(cluster.vip) }
        #expect(try metrics(cluster, 1).contains("\nquoin_superseded 1"))
        let status = try await ctl(cluster, on: [1], "status")
        #expect(status.code == 4 && status.output.hasPrefix("superseded"), "\(status.output)")
        let body = #"{"TTL":60}"#
        let etcd = try RawConnection(cluster.endpoint(1))
        try etcd.send(
          "POST /v3/lease/grant HTTP/1.1\r\nHost: localhost\r\n"
            + "Content-Length: \(body.count)\r\n\r\n\(body)")
        #expect(try etcd.reply()?.text.contains("superseded") == true)

        cluster.killAll()
        try cluster.start(1)
        try await waitUntilSuperseded(cluster, 1)
        let mistyped = try await ctl(
          cluster, on: [1], "recover", "dismiss", "2", "--id", "1", "--timeout", "1s")
        #expect(mistyped.code == 2 && mistyped.errors.contains("no node has seen ID 1;"))
        let online = try await ctl(cluster, on: [1], "recover", "dismiss", "2", "--timeout", "1s")
        #expect(online.code == 0 && online.output.hasSuffix("on n1\n"), "\(online.errors)")
        #expect(online.errors.contains("node 3 at \(cluster.endpoint(3)) is unreachable"))
        let offline = try await cluster.kvctl(
          ["recover", "dismiss", "2", "--data", cluster.directory(3)])
        #expect(offline.code == 0, "\(offline.errors)")

        cluster.killAll()
        for id in cluster.ids { try cluster.start(id) }
        _ = try await eventually("node 1 meets the dismissed epoch") {
          await cluster.status(1)?.remarks.first { $0.contains("which was dismissed") }
        }
        try await waitForWrite(cluster, on: 1)
      }
    }

    @Test("recovering a superseded node warns, and gives a node that serves")
    func recoveredAgain() async throws {
      try await Cluster.use { cluster in
        try await recover(cluster, 2)
        try await waitUntilSuperseded(cluster, 1)
        #expect(try await cluster.stop(1) == .exit(0))
        let plan = try await cluster.kvctl(["recover", "plan", cluster.directory(1)])
        #expect(plan.code == 0 && plan.errors.contains("is superseded"), "\(plan.errors)")
        try await recover(cluster, 1)
        try await waitForWrite(cluster, on: 1)
      }
    }

    @Test("a learner that is promoted in a drill only raises an alert")
    func drill() async throws {
      try await Cluster.use { cluster in
        let demoted = try await cluster.ctl("member", "demote", "3")
        try #require(demoted.code == 0, "\(demoted.errors)")
        try await cluster.waitForConvergence()
        try await recover(cluster, 3)
        for id in [1, 2] {
          _ = try await eventually("node \(id) alerts", within: .seconds(15)) {
            try metrics(cluster, id).contains("\nquoin_other_epochs 1") ? true : nil
          }
        }
        #expect(try await ctl(cluster, on: [1], "put", "a", "1").code == 0)
        let status = try await ctl(cluster, on: [1, 2], "status")
        #expect(status.code == 0 && status.output.contains("kvctl recover dismiss 2 --id"))
        #expect(try await ctl(cluster, on: [1], "recover", "dismiss", "2").code == 0)
        #expect(try metrics(cluster, 2).contains("\nquoin_other_epochs 0"))
      }
    }

    @Test("with TLS and authentication, root's certificate dismisses on restarted nodes")
    func secure() async throws {
      try await Cluster.use(starting: false) { cluster in
        _ = try await cluster.kvctl(["cluster", "init", "--secure"] + cluster.layout)
        for id in cluster.ids { try cluster.start(id) }
        try await waitForWrite(cluster, on: 1)
        // Hashing the password takes many seconds in an unoptimized build.
        var configuration = try cluster.encryptedClient().configuration
        (configuration.deadline, configuration.replyTimeout) = (.seconds(120), .seconds(120))
        try await KeyValueClient(configuration).enableAuthentication(rootPassword: "secret")
        _ = try await eventually("every node has recorded that authentication is enabled") {
          let names = cluster.ids.map { Directory.names(in: cluster.directory($0)) }
          return names.allSatisfy { $0.contains("users-sign-in") } ? true : nil
        }
        // Nodes that crash before they meet the later epoch restart without their users.
        cluster.killAll()
        try await recover(cluster, 2)
        for id in [1, 3] {
          try cluster.start(id)
          try await waitUntilSuperseded(cluster, id)
        }
        let split = try await ctl(cluster, on: [1, 2], "status")
        #expect(split.code == 1 && split.errors.contains("different recovery epochs"))
        let denied = try await ctl(
          cluster, on: [1], "recover", "dismiss", "2", "--user", "root:wrong", "--timeout", "2s")
        #expect(denied.code != 0 && denied.output.isEmpty)
        let done = try await ctl(cluster, on: [1], "recover", "dismiss", "2")
        #expect(done.code == 0 && done.output.hasSuffix("on n1, n3\n"), "\(done.errors)")
        try await waitForWrite(cluster, on: 3)
      }
    }

    @Test("kvctl finds the certificates of a local node that is given by its host name")
    func hostName() async throws {
      try await Cluster.use(nodes: 1, starting: false) { cluster in
        let (port, peer) = try Self.freePorts()
        let created = try await cluster.kvctl([
          "cluster", "init", "--secure", "--data", cluster.data, "--nodes", "1", "--vip", "none",
          "--host", "localhost", "--client-base", "\(port)", "--peer-base", "\(peer)",
        ])
        try #require(created.code == 0, "\(created.errors)")
        try cluster.start(1)
        _ = try await eventually("kvctl reaches the node", within: .seconds(15)) {
          let run = try await cluster.kvctl(["status", "--endpoints", "localhost:\(port)"])
          return run.code == 0 ? true : nil
        }
      }
    }
  }
}
