import Testing

extension EndToEnd {
  @Suite(
    "A machine that kvctl setup has installed",
    .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct InstalledMachineTests {
    private static let single = """
      setup() { kvctl setup --plain --host 10.77.0.1 "$@"; }
      boot() { kvnode --config /etc/quoin/node.yaml 2>>log & node=$!; }

      """

    /// Three founders, each with a configuration in `eN` and a volume at `dN`.
    private static let founders = """
      kvctl cluster secret secret
      setup() {
        kvctl setup --founders 10.77.0.1,10.77.0.2,10.77.0.3 --secret secret --host 10.77.0.$1 \\
          --config e$1/node.yaml --data d$1 --backup b$1 "${@:2}"
      }
      boot() { nodes=; for n in 1 2 3; do start $n; done; }
      start() { kvnode --config e$1/node.yaml 2>log$1 & nodes="$nodes $!"; }
      ctl() { kvctl --endpoints 10.77.0.1:7379 --timeout 2s "$@"; }
      founded() { ls d?/n?/identity; }
      for n in 1 2 3; do mkdir d$n e$n v$n; mount --bind v$n d$n; setup $n; done
      boot; within ctl put kept yes; within eval 'ls b1/*.snapshot'
      within test -e d2/n2/identity -a -e d3/n3/identity
      finish $nodes; umount d1 d2 d3

      """

    @Test("a new cluster makes backups, and a repeated setup keeps the operator's choice")
    func defaultBackups() async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          setup | grep 'backups are written to /var/backups/quoin'
          test "$(stat -c '%U %a' /var/backups/quoin)" = 'quoin 750'
          boot; within kvctl put a 1; within kvctl restore /var/backups/quoin
          setup --dry-run
          setup --backup none | grep 'removed backup.to'
          setup | grep 'nothing was changed'
          test "$(grep -c backup /etc/quoin/node.yaml)" = 0
          """)
    }

    @Test("a cluster after a purge sets the earlier one's backups aside")
    func afterPurge() async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          setup; boot; within kvctl put old yes; within kvctl restore /var/backups/quoin
          finish $node; rm -r /etc/quoin/* /var/lib/quoin/*
          ls /var/backups/quoin >before; fails 'old backups' setup --dry-run
          ls /var/backups/quoin | cmp - before
          setup; boot; within kvctl put new yes; within kvctl restore /var/backups/quoin
          ls /var/backups/quoin/old-*/*.snapshot
          """)
    }

    @Test("--backup none and another --config make no backups")
    func noBackups() async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          setup --config other/node.yaml --data data | grep 'no backups are made'
          setup --backup none; setup
          test ! -e /var/backups/quoin -a ! -e none
          test "$(cat /etc/quoin/node.yaml other/node.yaml | grep -c backup)" = 0
          """)
    }

    @Test("a single node waits for its volume, also after 0.4.0's setup, which wrote no record")
    func singleNode() async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          mkdir /var/lib/quoin volume; mount --bind volume /var/lib/quoin
          setup; boot; within kvctl put kept yes; finish $node; umount /var/lib/quoin
          fails 'volume is not mounted' setup
          rm /etc/quoin/node.yaml.membership
          fails 'volume is not mounted' setup
          fails 'volume is not mounted' kvctl setup
          boot; within grep 'volume is not mounted' log
          mount --bind volume /var/lib/quoin
          within grep 'start the node again' log
          boot; within kvctl get kept
          """)
    }

    @Test("--reset founds one cluster, keeps the old backups, and never discards data")
    func reset() async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          setup; boot; within kvctl put old yes; finish $node
          fails 'only on a machine without data' setup --reset
          rm -r /var/lib/quoin/n1
          setup --reset; boot; within kvctl put new yes
          within kvctl restore /var/backups/quoin
          kvctl status -o json >status; test "$(grep -c backup_failing status)" = 0
          kvctl restore /var/backups/quoin/old-* | grep '1 key'
          finish $node; rm -r /var/lib/quoin/n1
          fails 'volume is not mounted' setup
          setup --restore /var/backups/quoin; boot; within kvctl get new
          """)
    }

    @Test("founders without their volumes found nothing, even after a repeated setup")
    func lateVolumes() async throws {
      try await Cluster.expectOnMachine(
        Self.founders + """
          rm -r b?/* e3/node.yaml.membership
          for n in 1 2 3; do setup $n 2>&1 | grep 'volume is not mounted'; done
          boot; for n in 1 2 3; do within grep 'volume is not mounted' log$n; done
          never founded
          for n in 1 2 3; do mount --bind v$n d$n; within grep 'start the node again' log$n; done
          wait $nodes || true; boot; within ctl get kept
          """)
    }

    @Test("founders found once more if all of them are reset, and one alone only rejoins")
    func resetFounders() async throws {
      try await Cluster.expectOnMachine(
        Self.founders + """
          fails 'cluster.restore is set' setup 1 --reset --set cluster.restore=$PWD/b1
          boot; setup 1 --reset; setup 2 --reset; never founded
          setup 3 --reset; within ctl put new yes; ls b1/old-*/*.snapshot
          within test -e d2/n2/identity -a -e d3/n3/identity; within ctl cluster wait
          finish $nodes; rm -r d1/n1; boot; within test -e d1/n1/identity; within ctl get new
          finish $nodes; rm -r d?/n? b?/*; boot; never founded
          """)
    }

    @Test("a founder notices a reset that comes while it starts")
    func resetDuringStart() async throws {
      try await Cluster.expectOnMachine(
        Self.founders + """
          # The node's first look for its permit finds none, and returns only after the reset.
          strace -f -o /dev/null -P $PWD/d1/n1/founding -e inject=%file:delay_exit=4s:when=1 \\
            kvnode --config e1/node.yaml 2>log1 &
          within test -e d1/n1/tls/node.pem; sleep 1; setup 1 --reset
          within grep 'waiting for all initial members' log1
          """)
    }

    @Test("no cluster is founded beside a member that has no leader", arguments: ["", "--secure"])
    func leaderless(_ security: String) async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          kvctl cluster init --data c --host 10.77.0.1 --client-base 7379 --peer-base 7479 \\
            --vip none \(security)
          kvnode --config c/n3/node.yaml 2>log3 &
          within grep 'serves clients' log3
          fails 'counts this machine as a member' setup --peer-port 7479
          test ! -e /etc/quoin/node.yaml -a ! -e /var/lib/quoin/n1
          """)
    }

    @Test("no cluster is founded while the one in the backup directory runs")
    func memberOfBackups() async throws {
      try await Cluster.expectOnMachine(
        Self.single + """
          kvctl cluster init --data c --nodes 1 --host 10.77.0.2 --vip none
          kvnode --config c/n1/node.yaml --backup-to $PWD/shared 2>log &
          within eval 'ls shared/*.snapshot'
          fails 'may still run: node 1 at 10.77.0.2' setup --backup shared
          ln -s loop loop; fails 'levels of symbolic links' setup --backup loop
          """)
    }
  }
}
