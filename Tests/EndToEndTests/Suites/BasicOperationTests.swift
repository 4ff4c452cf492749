import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

extension EndToEnd {
  @Suite("Reads and writes through any endpoint")
  struct BasicOperationTests {
    @Test("the virtual address and every node put, get, list, delete and transact alike")
    func everyEndpoint() async throws {
      try await Cluster.use { cluster in
        for (number, endpoint) in cluster.endpoints.enumerated() {
          let at = ["--endpoints", endpoint.description]
          let key = "door\(number)"
          #expect(try await cluster.kvctl(["put", key, "a value"] + at).code == 0)
          for other in cluster.endpoints {
            let got = try await cluster.kvctl(["get", key, "--endpoints", other.description])
            #expect(got.output == "a value\n" || got.output == "a value", "\(endpoint), \(other)")
          }
          let list = try await cluster.kvctl(["ls", "door"] + at)
          #expect(list.code == 0 && list.output.contains(key))
          let document = "\(cluster.scratch.path)/txn.json"
          let text = """
            {"compare":[{"key":"\(key)","value":"a value"}],\
            "success":[{"put":{"key":"\(key)-done","value":"yes"}}]}
            """
          try TestDirectory.write(Array(text.utf8), to: document)
          let transaction = try await cluster.kvctl(["txn", document] + at)
          #expect(transaction.code == 0, "\(transaction.errors)")
          #expect(try await cluster.kvctl(["get", "\(key)-done"] + at).code == 0)
          #expect(try await cluster.kvctl(["del", key] + at).code == 0)
          #expect(try await cluster.kvctl(["get", key] + at).code == 3)
        }
        try await cluster.waitForConvergence()
      }
    }

    @Test("a full output device is an error, but a closed pipe is not")
    func lostOutput() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        #expect(try await cluster.ctl("put", "a", "1").code == 0)
        let kvctl = try ExecutablePaths.find().kvctl
        let errors = "\(cluster.scratch.path)/full.err"
        for command in [["get", "a"], ["ls", "--values"], ["status"]] {
          let run = try ChildProcess(
            [kvctl] + command + cluster.clientFlags, log: "/dev/full", errors: errors)
          #expect(try await run.waitForExit(within: .seconds(30)) == .exit(1), "\(command)")
        }
        #expect(TextFile.read(errors).contains("cannot write the output"))
        // The other end of this pipe is closed before anything is written to it.
        let line = #"{ sleep 0.5; "$0" "$@"; } | true; exit "${PIPESTATUS[0]}""#
        let gone = try ChildProcess(
          ["/bin/bash", "-c", line, kvctl, "get", "a"] + cluster.clientFlags,
          log: "/dev/null", errors: errors + "2")
        #expect(try await gone.waitForExit(within: .seconds(30)) == .exit(0))
        #expect(TextFile.read(errors + "2").isEmpty)
      }
    }

    @Test("ls prints values only with --values")
    func keysOnly() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        #expect(try await cluster.ctl("put", "a", "1").code == 0)
        let keys = try await cluster.ctl("ls", "-o", "json")
        #expect(keys.output.contains(#""key":"a""#) && !keys.output.contains(#""value""#))
        let all = try await cluster.ctl("ls", "-o", "json", "--values")
        #expect(all.output.contains(#""value":"1""#))
      }
    }

    @Test("kvctl says by its exit status what happened: 0, 1, 2, 3, 4")
    func exitStatus() async throws {
      try await Cluster.use { cluster in
        #expect(try await cluster.ctl("put", "a", "1").code == 0)
        #expect(try await cluster.ctl("get", "a").code == 0)
        let failures: [(arguments: [String], code: Int32)] = [
          (["get", "missing"] + cluster.clientFlags, 3),
          (["cas", "a", "2", "--absent"] + cluster.clientFlags, 3),
          (["get", "a", "--revision", "99999"] + cluster.clientFlags, 1),
          (["compact", "99999"] + cluster.clientFlags, 1),
          (["get"], 2), (["get", "a", "--bogus"], 2), (["nonsense"], 2),
          (["get", "a", "--endpoints", "no:where"], 2),
          (["get", "a", "--endpoints", "\(cluster.host):9", "--timeout", "300ms"], 4),
          (["bench", "put", "--idle", "3", "--endpoints", "\(cluster.vip),\(cluster.host):9"], 4),
        ]
        for (arguments, code) in failures {
          let run = try await cluster.kvctl(arguments)
          #expect(run.code == code, "kvctl \(arguments): \(run.errors)")
          #expect(run.hasOneErrorLine, "kvctl \(arguments): \(run.errors)")
          #expect(run.output.isEmpty, "kvctl \(arguments)")
        }
        // Without a majority, kvctl reports within its timeout that the cluster is unavailable.
        let leader = try await cluster.leader()
        for id in cluster.ids where id != leader { try cluster.kill(id) }
        let run = try await cluster.ctl("put", "b", "1", "--timeout", "3s")
        #expect(run.code == 4, "\(run.errors)")
        #expect(run.hasOneErrorLine, "\(run.errors)")
      }
    }

    @Test("pitfall 62: a follower crash neither moves the VIP nor interrupts service")
    func followerCrash() async throws {
      try await Cluster.use { cluster in
        let before = try await cluster.waitUntilServing()
        let leader = try await cluster.leader()
        let vipClient = cluster.client(at: cluster.vip)
        for id in cluster.ids where id != leader {
          try cluster.kill(id)
          try await vipClient.put("after \(id)", "x")
          try cluster.start(id)
          try await cluster.waitForConvergence()
        }
        let after = try await cluster.waitUntilServing()
        #expect(after.vip?.holder == before.vip?.holder)
        #expect(after.term == before.term)
      }
    }

    @Test("a node uses jemalloc, with its background purge thread")
    func heap() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for id in cluster.ids {
          let tasks = "/proc/\(try cluster.process(id).pid)/task"
          let names = Directory.names(in: tasks).map {
            TextFile.read("\(tasks)/\($0)/comm")
          }
          #expect(names.contains("jemalloc_bg_thd\n"), "\(names)")
          let page = try RawConnection(cluster.endpoint(id)).exchange(.metrics)?.text ?? ""
          #expect(page.contains("\nquoin_heap_allocated_bytes "))
          #expect(page.contains("\nquoin_heap_resident_bytes "))
        }
      }
    }

    @Test("pitfall 21: a node that has just come back never reads older than what was acknowledged")
    func readsAfterRestart() async throws {
      try await Cluster.use { cluster in
        for round in 1...TestLength.choose(1, long: 3) {
          let value = "round \(round)"
          try await cluster.client.put("seen", value)
          cluster.killAll()
          for id in cluster.ids { try cluster.start(id) }
          // Check the first successful read on each node.
          for id in cluster.ids {
            let client = cluster.client(at: cluster.endpoint(id))
            let found = try await eventually("node \(id) reads") { try? await client.get("seen") }
            #expect(found == value)
          }
        }
      }
    }
  }
}
