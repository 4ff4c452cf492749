import Glibc
import Testing

extension EndToEnd {
  @Suite("A log on a corrupt or exhausted disk")
  struct LogDiskTests {
    private static let helpers = """
      export QUOIN_ENDPOINTS=$host:7381
      kvctl cluster init --data c --host $host --nodes 1 --vip none
      start() { kvnode --config c/n1/node.yaml "$@" >>log 2>&1 & node=$!; }
      crash() { kill -KILL $node; wait $node || true; }
      says() { { kvctl "${@:2}" 2>&1 || true; } | grep -e "$1"; }
      head -c 1000000 /dev/urandom >value
      put() { curl -sS --fail-with-body -T value "$host:7381/v1/kv/k?timeout_ms=4000"; }
      fill() { for _ in $(seq 200); do put >/dev/null || return 0; done; return 1; }

      """

    private func expect(_ script: String) async throws {
      try await Cluster.use(starting: false) { try await $0.expectScript(Self.helpers + script) }
    }

    @Test("a single node does not drop a corrupt write that preceded an idle second")
    func idleEnd() async throws {
      try await expect(
        """
        start; within kvctl put k marker-in-the-log
        sleep 3; crash
        at=$(grep -abo marker-in-the-log c/n1/wal/1.log | cut -d: -f1)
        printf M | dd of=c/n1/wal/1.log bs=1 seek=$at conv=notrunc
        start; within says 'corrupt log entry' status
        sleep 3; says 'kvctl recover plan' status
        fails no_quorum kvctl get k --timeout 1s
        crash; kvctl recover apply c/n1 --yes
        start; within kvctl put k again
        """)
    }

    @Test(
      "a node without inodes says so, restarts, and recovers by itself",
      .enabled(if: getuid() == 0, "only root may mount a small disk"))
    func inodes() async throws {
      try await expect(
        """
        mv c/n1 formatted; mkdir c/n1; mount -t tmpfs -o nr_inodes=200,mode=700 quoin-test c/n1
        trap 'crash; umount -l c/n1' EXIT
        cp -a formatted/. c/n1; mkdir c/n1/other
        start; within put
        for n in $(seq 200); do touch c/n1/other/$n 2>/dev/null || break; done
        within says 'only 0 free inodes' status
        fails 'no inodes left' kvctl snapshot save
        crash; start; within put
        fails 'no inodes left' kvctl snapshot save c/n1/other/saved
        says 'inodes' doctor
        rm c/n1/other/*
        within kvctl snapshot save
        put
        """)
    }

    @Test("a node at its file size limit says so, and recovers when the limit is raised")
    func fileSize() async throws {
      try await expect(
        """
        start; within put
        prlimit --pid $node --fsize=4000000:
        within says 'file size limit of 3 MiB' status
        fill
        fails 'file size limit is exceeded' put
        says 'full disk.*file size limit is exceeded' status
        prlimit --pid $node --fsize=unlimited:
        within put
        fails 'file size limit' prlimit --fsize=100000 kvctl snapshot save saved
        """)
    }
  }
}
