import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension EndToEnd {
  @Suite("The memory limit")
  struct MemoryLimitTests {
    @Test("the peak memory of a nearly empty node stays below the size of a log segment")
    func nearlyEmpty() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        try await cluster.client.put("a", "1")
        let status = TextFile.read("/proc/\(try cluster.process(1).pid)/status")
        let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") })
        let kibibytes = try #require(Int(line.filter(\.isNumber)))
        #expect(kibibytes < 64 << 10)
      }
    }

    /// Starts a node with a small memory limit. `put` rewrites one key with a megabyte.
    private static let smallNode = """
      mkdir c; kvctl cluster init --data c --nodes 1 --host $host --vip none
      kvnode --config c/n1/node.yaml --memory-limit 200MiB >log 2>&1 & trap "kill $!" EXIT
      export QUOIN_ENDPOINTS=$host:7381; within kvctl put doc 1; head -c 1000000 /dev/urandom >v
      put() { curl -sm9 -T v "$@" $host:7381/v1/kv/state >out; grep -q '"revision"' out; }

      """

    @Test("rewriting one key shortens the history")
    func historyGivesWay() async throws {
      try await Cluster.use(starting: false) { cluster in
        // A snapshot that is being written keeps its versions, so writes wait until it ends.
        try await cluster.expectScript(
          Self.smallNode + """
            for _ in $(seq 260); do within put || within put; done
            kvctl status | grep 'less than history.keep'
            kvctl get state --revision 230 >/dev/null
            """)
      }
    }

    @Test("a user who rewrites one key does not shorten the other users' history")
    func sharedHistory() async throws {
      try await Cluster.use(starting: false) { cluster in
        try await cluster.expectScript(
          Self.smallNode + """
            kvctl put doc 2; kvctl put doc 3
            for user in root app; do
              echo secret-$user >password; kvctl user add $user --role root --password-file password
            done
            kvctl auth enable
            export QUOIN_USER=root:secret-root
            fill() { for _ in $(seq 260); do put -u app:secret-app || return 0; done; return 1; }
            fill; sleep 12; fill; grep "other users' history" out
            put -u root:secret-root; kvctl history doc | grep ' 2$'
            """)
      }
    }

    @Test("compact says that it has discarded nothing, also after an earlier compaction")
    func discardsNothing() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for key in ["a", "b"] { try await cluster.client.put(key, "1") }
        #expect(try await cluster.ctl("compact").errors.contains("nothing was discarded"))
        #expect(try await cluster.ctl("compact", "--keep", "1").errors.isEmpty)
        #expect(try await cluster.ctl("compact").errors.contains("nothing was discarded"))
      }
    }

    @Test("compact --keep 1 frees the last deletion's keys only if the leader stays at its limit")
    func staysFull() async throws {
      try await Cluster.use(nodes: 1) { cluster in
        for key in ["a", "b"] { try await cluster.client.put(key, "1") }
        try await cluster.client.delete("a")
        #expect(try await cluster.ctl("compact", "--keep", "1").output.hasSuffix("revision 4\n"))
        try cluster.start(1, ["--memory-limit", "1MiB"])
        _ = try await eventually("the leader is at its limit") {
          (try? await cluster.client.status())?.nodes.first { $0.isOutOfSpace }
        }
        let full = try await cluster.ctl("compact", "--keep", "1")
        #expect(
          full.output.hasSuffix("revision 5\n") && full.errors.contains("still at its memory"))
        #expect(try await cluster.readAll("b") == ["b": "1"])
      }
    }
  }
}
