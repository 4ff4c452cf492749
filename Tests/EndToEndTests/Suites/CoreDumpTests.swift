import Testing

extension EndToEnd {
  @Suite("Core dumps")
  struct CoreDumpTests {
    @Test("kvnode's are off, also for a piped core_pattern, unless they are enabled")
    func node() async throws {
      try await Cluster.use(starting: false) {
        try await $0.expectScript(
          """
          kvctl cluster init --data c --nodes 1 --host $host --vip none
          ulimit -S -c hard; export SWIFT_BACKTRACE=enable=no
          limit() { awk '/core file/ {print $5}' /proc/$1/limits; }
          kvnode --config c/n1/node.yaml 2>log &
          within curl -fs $host:7381/readyz
          test "$(limit $!) $(cat /proc/$!/coredump_filter)" = '0 00000000'
          kill -ILL $!; wait $! || true
          grep -i backtrace log
          test -z "$(find . -name 'core*')"
          kvnode --config c/n1/node.yaml --debug-coredumps on 2>log &
          within curl -fs $host:7381/readyz
          test $(limit $!) = $(limit $$)
          cmp /proc/$!/coredump_filter /proc/$$/coredump_filter
          """)
      }
    }

    @Test("kvctl leaves none, and does not change the limits of the commands that it runs")
    func kvctl() async throws {
      try await Cluster.use(nodes: 1) {
        try await $0.expectScript(
          """
          ulimit -S -c hard; export SWIFT_BACKTRACE=enable=no
          export QUOIN_ENDPOINTS=$host:7381
          test "$(kvctl lock l -- bash -c 'ulimit -c')" = $(ulimit -c)
          kvctl put a planted
          kvctl watch a --from 1 >seen &
          within grep planted seen
          kill -ILL $!; wait $! || true
          test -z "$(find . -name 'core*')"
          """)
      }
    }
  }
}
