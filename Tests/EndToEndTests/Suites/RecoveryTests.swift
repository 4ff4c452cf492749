import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("Recovery from quorum loss, and snapshot restore")
  struct RecoveryTests {
    @Test("one disk of three becomes a cluster that has every acknowledged write it ever saw")
    func survivor() async throws {
      try await Cluster.use { cluster in
        let acknowledged = try await WriteWorkload.run([cluster.client], prefix: "k") { writers in
          try await writers.waitForProgress(by: 200)
        }.acknowledged
        try await cluster.waitForConvergence()
        cluster.killAll()
        Directory.remove(cluster.directory(1))
        let lost = cluster.scratch.path + "/lost"
        #expect(rename(cluster.directory(2), lost) == 0)

        let plan = try await cluster.kvctl(["recover", "plan", cluster.directory(3)])
        #expect(plan.code == 0, "\(plan.errors)")
        #expect(plan.output.contains("nodes 1, 2 could form a quorum"), "\(plan.output)")
        let document = try await cluster.kvctl(
          ["recover", "plan", cluster.directory(3), "-o", "json"])
        let planned = JSONFields(document.output)
        #expect(planned["has_quorum"] == "false" && planned["may_lose_acknowledged"] == "true")
        #expect(planned["keys"] == "\(acknowledged.count)", "\(document.output)")

        let unconfirmed = try await cluster.kvctl(["recover", "apply", cluster.directory(3)])
        #expect(unconfirmed.code == 2 && unconfirmed.hasOneErrorLine, "\(unconfirmed.errors)")
        let identity = TextFile.bytes(of: cluster.directory(3) + "/identity")
        let apply = try await cluster.kvctl(["recover", "apply", cluster.directory(3), "--yes"])
        #expect(apply.code == 0, "\(apply.errors)")
        let preserved = TextFile.bytes(of: cluster.directory(3) + "/before-epoch-2/identity")
        #expect(!identity.isEmpty && preserved == identity)

        try cluster.start(3)
        try await cluster.waitUntilServing()
        #expect(try await cluster.readAll("k") == acknowledged)
        let state = try #require(await cluster.status(3))
        // Revisions that the lost nodes may have issued are never reused.
        let before = try #require(planned["revision"].flatMap { UInt64($0) })
        #expect(state.revision.number > before + 1_000_000_000)
        try await cluster.client.put("after", "recovery")

        // A disk from the old epoch is rejected both by `recover plan` and by the cluster.
        #expect(try await cluster.stop(3) == .exit(0))
        let mixed = try await cluster.kvctl(["recover", "plan", lost, cluster.directory(3)])
        #expect(
          mixed.code == 1 && mixed.errors.contains("earlier recovery epoch"), "\(mixed.errors)")
        #expect(rename(lost, cluster.directory(2)) == 0)
        for id in [2, 3] { try cluster.start(id) }
        try await cluster.waitUntilServing()
        _ = try await eventually("node 2 is told that it is of an old epoch") {
          cluster.log(of: 2).contains("epoch 2 of this cluster") ? true : nil
        }
        #expect(try await cluster.client.get("after") == "recovery")
        #expect(await cluster.status(3)?.role == .leader)

        // After a wipe, the node can join as a new member.
        #expect(try await cluster.stop(2) == .exit(0))
        let configuration = TextFile.bytes(of: cluster.configuration(2))
        Directory.remove(cluster.directory(2))
        #expect(mkdir(cluster.directory(2), 0o700) == 0)
        try TestDirectory.write(configuration, to: cluster.configuration(2))
        try cluster.start(2)
        let added = try await cluster.ctl(
          "member", "add", "2", "--peer", "\(cluster.host):7392", "--client",
          cluster.endpoint(2).description, "--timeout", "30s")
        #expect(added.code == 0, "\(added.errors)")
        try await cluster.waitForConvergence([2, 3])
        #expect(try await cluster.readAll("k") == acknowledged)
      }
    }

    @Test("recovery rejects needless, running or mismatched directories, and names the next step")
    func invalidRecovery() async throws {
      try await Cluster.use { cluster in
        try await cluster.client.put("a", "b")
        let all = cluster.ids.map(cluster.directory)
        let running = try await cluster.kvctl(["recover", "plan"] + all)
        #expect(running.code == 1 && running.errors.contains("stop it first"), "\(running.errors)")
        let live = try await cluster.kvctl(["recover", "apply", "--yes", all[0]])
        #expect(live.code == 1 && live.errors.contains("stop it first"), "\(live.errors)")
        for id in cluster.ids { #expect(try await cluster.stop(id) == .exit(0)) }
        let needless = try await cluster.kvctl(["recover", "apply", "--yes", all[0], all[1]])
        #expect(needless.code == 1, "\(needless.output)")
        #expect(needless.errors.contains("start their nodes instead"), "\(needless.errors)")
        let twice = try await cluster.kvctl(["recover", "plan", all[0], all[0]])
        #expect(twice.code == 2, "\(twice.errors)")
        let nothing = try await cluster.kvctl(["recover", "plan", cluster.scratch.path])
        #expect(nothing.code == 1 && nothing.hasOneErrorLine, "\(nothing.errors)")
        let nonMember = try await cluster.kvctl(
          ["recover", "apply", "--yes", "--keep-node", "9", all[0]])
        #expect(nonMember.code == 2, "\(nonMember.errors)")
        for id in cluster.ids { try cluster.start(id) }
        #expect(try await cluster.client.get("a") == "b")
      }
    }

    @Test("a snapshot that was saved, verified and restored is the same state, in a later epoch")
    func restored() async throws {
      try await Cluster.use { cluster in
        let acknowledged = try await WriteWorkload.run([cluster.client], prefix: "k") { writers in
          try await writers.waitForProgress(by: 300)
        }.acknowledged
        try await cluster.waitForConvergence()
        let file = cluster.scratch.path + "/backup"
        let saved = try await cluster.ctl("snapshot", "save", file, "-o", "json")
        #expect(saved.code == 0, "\(saved.errors)")
        let metadata = JSONFields(saved.output)
        #expect(Directory.names(in: cluster.scratch.path).contains("backup"))
        #expect(!Directory.names(in: cluster.scratch.path).contains("backup.partial"))
        let verified = try await cluster.kvctl(["snapshot", "verify", file, "-o", "json"])
        #expect(verified.code == 0, "\(verified.errors)")
        let found = JSONFields(verified.output)
        for name in ["index", "term", "revision", "state_hash", "bytes"] {
          #expect(found[name] == metadata[name] && found[name] != nil, "\(name)")
        }
        #expect(found["keys"] == "\(acknowledged.count)")
        let late = try await cluster.client.put("late", "lost with the old epoch").revision
        cluster.killAll()

        try await cluster.withReplacement { restoredCluster in
          try await Self.restore(cluster, file, as: restoredCluster)
          try await restoredCluster.waitUntilServing()
          #expect(try await restoredCluster.readAll("k") == acknowledged)
          #expect(try await restoredCluster.client.get("late") == nil)
          try await restoredCluster.waitForConvergence()
          #expect(try await restoredCluster.client.put("new", "epoch").revision > late)
          let watch = try RawConnection(restoredCluster.endpoint(1))
          let path = "/v1/watch?prefix=k&from_revision=\(late.number)"
          try watch.send("GET \(path) HTTP/1.1\r\nHost: localhost\r\n\r\n")
          #expect(try watch.reply()?.status == 410)

          // A member of the old epoch, started at its old address, is rejected and never joins.
          #expect(try await restoredCluster.stop(1) == .exit(0))
          try cluster.start(1)
          _ = try await eventually("node 1 is told that it is of an old epoch") {
            cluster.log(of: 1).contains("epoch 2 of this cluster") ? true : nil
          }
          #expect(try await restoredCluster.client.get("new") == "epoch")
          let old = cluster.client(at: cluster.endpoint(1), deadline: .seconds(2))
          await #expect(throws: ClientError.self) { try await old.get("k0-1") }
          try cluster.kill(1)
        }
      }
    }

    private static func restore(
      _ cluster: Cluster, _ file: String, as restoredCluster: Cluster
    ) async throws {
      let members = cluster.ids.map { id in
        "\(id)=\(cluster.host):\(7390 + id)/\(cluster.endpoint(id))"
      }
      let created = try await cluster.kvctl([
        "snapshot", "restore", file, "--data", restoredCluster.data, "--members",
        members.joined(separator: ","), "--vip", cluster.vip.description,
      ])
      #expect(created.code == 0, "\(created.errors)")
      for id in restoredCluster.ids { try restoredCluster.start(id) }
    }

    @Test("a corrupt snapshot, or a file that is no snapshot, is rejected")
    func damaged() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put(Array("a".utf8)[...], IncompressibleData.megabyte[..<100_000])
        let file = cluster.scratch.path + "/backup"
        #expect(try await cluster.ctl("snapshot", "save", file).code == 0)
        let bytes = TextFile.bytes(of: file)
        let members = "1=\(cluster.host):7391/\(cluster.endpoint(1))"
        // The header is stored twice. One intact copy is enough to restore, but fails verification.
        for (offset, isLost) in [(60, false), (bytes.count / 2, true), (bytes.count / 3, true)] {
          var broken = bytes
          broken[offset] ^= 4
          try TestDirectory.write(broken, to: file)
          let verify = try await cluster.kvctl(["snapshot", "verify", file])
          #expect(verify.code != 0 && verify.hasOneErrorLine, "byte \(offset): \(verify.errors)")
          let data = cluster.scratch.path + "/r\(offset)"
          let restore = try await cluster.kvctl(
            ["snapshot", "restore", file, "--data", data, "--members", members, "--node", "1"])
          #expect((restore.code != 0) == isLost, "byte \(offset): \(restore.errors)")
          let names = Directory.names(in: data)
          #expect(names.contains("identity") != isLost, "byte \(offset): \(names)")
        }
        let none = try await cluster.kvctl(["snapshot", "verify", cluster.configuration(1)])
        #expect(none.code == 2 && none.hasOneErrorLine, "\(none.errors)")
        let gone = try await cluster.kvctl(["snapshot", "verify", "/nowhere"])
        #expect(gone.code == 2 && gone.hasOneErrorLine, "\(gone.errors)")
      }
    }
  }
}
