import ClientProtocol
import ClusterHarness
import Glibc
import KeyValueClient
import Synchronization
import Testing

extension EndToEnd {
  @Suite("Watches, counters and locks")
  struct CoordinationTests {
    @Test("a watch receives every change once, in order, across leader crashes")
    func watch() async throws {
      try await Cluster.use { cluster in
        let received = Mutex<[String]>([])
        let watching = Task {
          // The watch uses the VIP, so each leader crash breaks its connection.
          for try await change in cluster.client.watch(.prefix("w/"), from: Revision(1)) {
            received.withLock {
              $0 += change.events.map { "\(change.revision.number) \($0.keyText)" }
            }
          }
        }
        defer { watching.cancel() }
        var written: [String] = []
        for number in 1...60 {
          if number % 20 == 0 {
            let leader = try await cluster.leader()
            try cluster.kill(leader)
            try cluster.start(leader)
          }
          let response = try await cluster.client.put("w/\(number)", "x")
          written.append("\(response.revision.number) w/\(number)")
        }
        _ = try await eventually("the watch has heard everything") {
          received.withLock { $0.count } >= written.count ? true : nil
        }
        #expect(received.withLock { $0 } == written)
      }
    }

    @Test("increments are applied exactly once across leader crashes")
    func exactlyOnce() async throws {
      try await Cluster.use { cluster in
        let client = cluster.client
        try await withThrowingTaskGroup(of: Void.self) { group in
          for _ in 1...4 {
            group.addTask { for _ in 1...50 { try await client.add(to: "sum") } }
          }
          for wanted in [40, 90, 140] {
            _ = try await eventually("\(wanted) were added") {
              let sum = try? await client.get("sum")?.valueText
              return sum.flatMap { Int($0) } ?? 0 >= wanted ? true : nil
            }
            let leader = try await cluster.leader()
            try cluster.kill(leader)
            try cluster.start(leader)
          }
          try await group.waitForAll()
        }
        #expect(try await client.get("sum")?.valueText == "200")
      }
    }

    @Test("a lock survives a leader crash, excludes others, and passes to the next waiter")
    func lock() async throws {
      try await Cluster.use { cluster in
        let first = try await cluster.client.lock("l", LockRequest(timeToLive: .seconds(5)))
        let leader = try await cluster.leader()
        try cluster.kill(leader)
        try await cluster.waitUntilServing()
        #expect(first.isHeld)
        await #expect(throws: ClientError.self) { try await cluster.client.lock("l") }
        try await cluster.client.put("k", "mine", holding: first.proof)

        async let waiting = cluster.client.lock("l", LockRequest(wait: .seconds(30)))
        try await first.release()
        let second = try await waiting
        #expect(second.token > first.token)
        let late = await #expect(throws: ClientError.self) {
          try await cluster.client.put("k", "late", holding: first.proof)
        }
        #expect(late?.code == .lockLost)
        #expect(try await cluster.client.get("k")?.valueText == "mine")
      }
    }

    @Test("a lock waiter keeps its queue position when its node crashes")
    func queuePosition() async throws {
      try await Cluster.use { cluster in
        let request = LockRequest(timeToLive: .seconds(60), wait: .seconds(30))
        let first = try await cluster.client.lock("l", request)
        async let waiting = cluster.client.lock("l", request)
        _ = try await eventually("the second one waits") {
          try await cluster.readAll("l/").count == 2 ? true : nil
        }
        try cluster.kill(try await cluster.leader())
        try await cluster.waitUntilServing()
        try await first.release()
        let second = try await waiting
        #expect(second.token.number == first.token.number + 1)
      }
    }

    /// Starts `kvctl lock` and returns it with its key once its command runs. The key appears
    /// before the grant, and a client that loses it that early just queues again.
    private func launchHolder(
      _ options: [String], in cluster: Cluster
    ) async throws -> (Cluster.RunningCommand, KeyValue) {
      let file = cluster.scratch.path + "/runs"
      let holder = try cluster.launch(
        try ExecutablePaths.find().kvctl,
        options + ["--", "sh", "-c", "echo yes > \(file); exec sleep 60"])
      _ = try await eventually("the command runs") { TextFile.read(file).first }
      let queue = try await cluster.client.page(RangeQuery(range: .prefix("l/")))
      return (holder, try #require(queue.items.first))
    }

    @Test("kvctl lock returns its command's exit status, and stops it when the lock is lost")
    func command() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let options = ["lock", "l", "--ttl", "2s"] + cluster.clientFlags
        #expect(try await cluster.kvctl(options + ["--", "sh", "-c", "exit 7"]).code == 7)

        let (holder, entry) = try await launchHolder(options, in: cluster)
        try await cluster.client.revokeLease(try #require(entry.lease))
        let ended = try await holder.finish()
        #expect(ended.code == 3)
        #expect(ended.hasOneErrorLine)
      }
    }

    @Test("kvctl lock reports why it stopped its command when the cluster is unreachable")
    func unreachableCluster() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let options = ["lock", "l", "--ttl", "2s", "--timeout", "3s"] + cluster.clientFlags
        let (holder, _) = try await launchHolder(options, in: cluster)
        try cluster.kill(1)
        let ended = try await holder.finish()
        #expect(ended.code == 3 && ended.hasOneErrorLine)
      }
    }

    @Test("deleting a lock's key loses the lock and stops its command")
    func deletedLockKey() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let options = ["lock", "l", "--ttl", "2s"] + cluster.clientFlags
        let (holder, entry) = try await launchHolder(options, in: cluster)
        #expect(try await cluster.kvctl(options + ["--wait", "0"]).code == 3)
        try await cluster.client.delete(entry.key)
        #expect(try await holder.finish().code == 3)
      }
    }

    @Test("the command of a kvctl lock that is killed dies with it")
    func killed() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.scratch.path + "/pid"
        let lock = try cluster.launch(
          try ExecutablePaths.find().kvctl,
          ["lock", "l"] + cluster.clientFlags + [
            "--", "sh", "-c", "echo $$ > \(file); exec sleep 60",
          ])
        let pid = try await eventually("the command runs") {
          pid_t(TextFile.read(file).filter(\.isNumber))
        }
        lock.process.killAndWait()
        _ = try await eventually("the command has ended") { kill(pid, 0) != 0 ? true : nil }
      }
    }

    // The shorter lease expires before the client notices the freeze, and the longer one does not.
    @Test(
      "a lock waiter whose node freezes acquires the lock through another node", arguments: [2, 30])
    func frozenNode(leaseSeconds: Int) async throws {
      try await Cluster.use { cluster in
        let first = try await cluster.client.lock("l", LockRequest(timeToLive: .seconds(5)))
        let leader = try await cluster.leader()
        let frozen = try #require(cluster.ids.first { $0 != leader })
        let client = cluster.client(at: cluster.endpoint(frozen), cluster.endpoint(leader))
        let request = LockRequest(timeToLive: .seconds(leaseSeconds), wait: .seconds(60))
        async let waiting = client.lock("l", request)
        _ = try await eventually("somebody waits") {
          try await cluster.client.page(RangeQuery(range: .prefix("l/"))).count == 2 ? true : nil
        }
        try cluster.signal(frozen, SIGSTOP)
        try await first.release()
        let second = try await waiting
        #expect(second.token > first.token)
        try cluster.signal(frozen, SIGCONT)
      }
    }

    @Test("kvctl watch runs a command for each change")
    func watchCommand() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("a/1", "x y")
        try await cluster.client.delete("a/1")
        let seen = cluster.scratch.path + "/seen"
        let watch = try cluster.launch(
          try ExecutablePaths.find().kvctl,
          ["watch", "a/", "--prefix", "--from", "1"] + cluster.clientFlags + [
            "--", "sh", "-c",
            "echo $QUOIN_REVISION $QUOIN_TYPE $QUOIN_KEY $QUOIN_VALUE $(cat) >> \(seen)",
          ])
        defer { watch.process.killAndWait() }
        _ = try await eventually("both changes were told") {
          TextFile.read(seen).split(separator: "\n").count >= 2 ? true : nil
        }
        #expect(TextFile.read(seen) == "2 put a/1 x y x y\n3 delete a/1\n")
      }
    }
  }
}
