import ClientProtocol
import Glibc
import KeyValueClient
import Synchronization
import Testing

extension EndToEnd {
  @Suite("Programs that work together")
  struct CoordinationTests {
    @Test("a watch hears every change once, in order, while leader after leader dies")
    func watch() async throws {
      try await Cluster.use { cluster in
        let heard = Mutex<[String]>([])
        let watching = Task {
          // Through the address: its connection dies with each leader.
          for try await change in cluster.client.watch(.prefix("w/"), from: Revision(1)) {
            heard.withLock { $0 += change.events.map { "\(change.revision.number) \($0.keyText)" } }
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
          let answer = try await cluster.client.put("w/\(number)", "x")
          written.append("\(answer.revision.number) w/\(number)")
        }
        _ = try await eventually("the watch has heard everything") {
          heard.withLock { $0.count } >= written.count ? true : nil
        }
        #expect(heard.withLock { $0 } == written)
      }
    }

    @Test("what is added is added once, however often a leader dies before it answers")
    func once() async throws {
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

    @Test("a lock outlives the leader, keeps others out, and goes from one to the next")
    func lock() async throws {
      try await Cluster.use { cluster in
        let first = try await cluster.client.lock("l", LockRequest(timeToLive: .seconds(5)))
        let leader = try await cluster.leader()
        try cluster.kill(leader)
        try await cluster.serves()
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

    @Test("who waits for a lock keeps the place when the node dies")
    func place() async throws {
      try await Cluster.use { cluster in
        let wish = LockRequest(timeToLive: .seconds(60), wait: .seconds(30))
        let first = try await cluster.client.lock("l", wish)
        async let waiting = cluster.client.lock("l", wish)
        _ = try await eventually("the second one waits") {
          try await cluster.everything("l/").count == 2 ? true : nil
        }
        try cluster.kill(try await cluster.leader())
        try await cluster.serves()
        try await first.release()
        let second = try await waiting
        #expect(second.token.number == first.token.number + 1)
      }
    }

    @Test("kvctl lock passes on how its command ended, and ends it when the lock is lost")
    func command() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let options = ["lock", "l", "--ttl", "2s"] + cluster.connection
        #expect(try await cluster.kvctl(options + ["--", "sh", "-c", "exit 7"]).code == 7)

        let sleeper = try cluster.begin(
          try #require(Programs.found).kvctl, options + ["--", "sleep", "60"])
        let lease = try await eventually("the lock is held") {
          try await cluster.client.page(RangeQuery(range: .prefix("l/"))).items.first?.lease
        }
        try await cluster.client.revokeLease(lease)
        let ended = try await sleeper.finish()
        #expect(ended.code == 3)
        #expect(ended.isOneLineOfErrors)
      }
    }

    @Test("kvctl lock says why it ended its command while the cluster was silent")
    func silentCluster() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.folder.path + "/runs"
        let sleeper = try cluster.begin(
          try #require(Programs.found).kvctl,
          ["lock", "l", "--ttl", "2s"] + cluster.connection
            + ["--", "sh", "-c", "echo yes > \(file); exec sleep 60"])
        _ = try await eventually("the command runs") { Folder.text(file).first }
        try cluster.kill(1)
        let ended = try await sleeper.finish()
        #expect(ended.code == 3 && ended.isOneLineOfErrors)
      }
    }

    @Test("a lock whose key somebody deletes is lost, and its command is ended")
    func deletedPlace() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let options = ["lock", "l", "--ttl", "2s"] + cluster.connection
        let program = try #require(Programs.found).kvctl
        let sleeper = try cluster.begin(program, options + ["--", "sleep", "60"])
        let place = try await eventually("the lock is held") {
          try await cluster.client.page(RangeQuery(range: .prefix("l/"))).items.first?.key
        }
        #expect(try await cluster.kvctl(options + ["--wait", "0"]).code == 3)
        try await cluster.client.delete(place)
        #expect(try await sleeper.finish().code == 3)
      }
    }

    @Test("the command of a kvctl lock that is killed dies with it")
    func killed() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        let file = cluster.folder.path + "/pid"
        let lock = try cluster.begin(
          try #require(Programs.found).kvctl,
          ["lock", "l"] + cluster.connection + [
            "--", "sh", "-c", "echo $$ > \(file); exec sleep 60",
          ])
        let pid = try await eventually("the command runs") {
          pid_t(Folder.text(file).filter(\.isNumber))
        }
        lock.process.end()
        _ = try await eventually("the command has ended") { kill(pid, 0) != 0 ? true : nil }
      }
    }

    @Test("who waits for a lock at a node that freezes gets it at another")
    func frozenNode() async throws {
      try await Cluster.use { cluster in
        let first = try await cluster.client.lock("l", LockRequest(timeToLive: .seconds(5)))
        let leader = try await cluster.leader()
        let frozen = try #require(cluster.ids.first { $0 != leader })
        let client = cluster.client(at: cluster.endpoint(frozen), cluster.endpoint(leader))
        async let waiting = client.lock("l", LockRequest(wait: .seconds(60)))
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
        let seen = cluster.folder.path + "/seen"
        let watch = try cluster.begin(
          try #require(Programs.found).kvctl,
          ["watch", "a/", "--prefix", "--from", "1"] + cluster.connection + [
            "--", "sh", "-c",
            "echo $QUOIN_REVISION $QUOIN_TYPE $QUOIN_KEY $QUOIN_VALUE $(cat) >> \(seen)",
          ])
        defer { watch.process.end() }
        _ = try await eventually("both changes were told") {
          Folder.text(seen).split(separator: "\n").count >= 2 ? true : nil
        }
        #expect(Folder.text(seen) == "2 put a/1 x y x y\n3 delete a/1\n")
      }
    }
  }
}
