import Testing

extension EndToEnd {
  @Suite(
    "A restored copy of a cluster", .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct RestoredCopyTests {
    /// The original runs at 10.77.0.1 with a service address. Its hook writes to `calls`.
    private static let original = """
      mkdir programs; printf '#!/bin/sh\\necho "$@" >>%s/calls\\n' $PWD >programs/note
      chmod 755 programs/note
      vipguard --socket $PWD/guard --networks 10.77.0.0/24 2>guard.log & within test -S guard
      start() {
        kvnode --node-id $2 --node-data $PWD/$1 --listen-client 10.77.0.$3:7379 \\
          --listen-peer 10.77.0.$3:7380 --vip-guard $PWD/guard --addresses-networks 10.77.0.0/24 \\
          --addresses-programs $PWD/programs "${@:4}" 2>>log$3 & node=$!
        within curl -s http://10.77.0.$3:7379/livez
      }
      kvctl cluster init --data c --nodes 1 --host 10.77.0.1 --client-base 7379 --peer-base 7380 \\
        --vip none
      start c/n1 1 1 --backup-to $PWD/backups; original=$node; export QUOIN_ENDPOINTS=10.77.0.1:7379
      within kvctl address add 10.77.0.80 --name web --hook note; within has 10.77.0.80
      kvctl snapshot save s.snap; export QUOIN_ENDPOINTS=10.77.0.2:7379
      lose() { finish $original; rm calls; }
      restore() { kvctl snapshot restore s.snap --plain "$@"; }
      one=1=10.77.0.2:7380/10.77.0.2:7379
      acts() { has 10.77.0.80 || has 10.77.0.100 || test -e calls; }
      disabled() { kvctl status -o json | grep addresses_disabled; }

      """

    @Test("a new cluster leaves addresses, VIP and backups alone until it is enabled")
    func newCluster() async throws {
      try await Cluster.expectOnMachine(
        Self.original + """
          restore --new-cluster --node 1 --data r --members $one | grep 'kvctl address enable'
          lose; ls -l backups >before
          start r 1 2 --vip-mode interface --vip-interface eth0 --vip-address 10.77.0.100 \\
            --backup-to $PWD/backups --backup-command $PWD/programs/note
          within disabled; never acts; ls -l backups | cmp - before
          kvctl status | grep 'service addresses, VIP, backups'
          kvctl address enable --timeout 30s
          within has 10.77.0.80; within has 10.77.0.100; test ! -e r/addresses-disabled
          kvctl snapshot save s.snap; finish $node; rm calls
          restore --new-cluster --node 1 --data again --members $one
          start again 1 2; within disabled; never acts
          """)
    }

    @Test("a node that is added to a copy is disabled too")
    func addedNode() async throws {
      try await Cluster.expectOnMachine(
        Self.original + """
          restore --new-cluster --node 1 --data r --members $one; lose
          start r 1 2; within disabled
          start added 2 3 --backup-to $PWD/own --backup-command $PWD/programs/note
          kvctl member add 2 --peer 10.77.0.3:7380 --client 10.77.0.3:7379 --timeout 30s
          never acts; test -e added/addresses-disabled
          kvctl address enable --timeout 30s; within has 10.77.0.80
          test ! -e added/addresses-disabled
          """)
    }

    @Test("a node that is added to a copy with only keys is disabled too")
    func addedToKeysOnly() async throws {
      try await Cluster.expectOnMachine(
        Self.original + """
          first() { kvctl --endpoints 10.77.0.1:7379 "$@"; }
          first address enable | grep 'is a disabled copy'
          first address rm web; within eval '! first address ls | grep web'
          first snapshot save keys.snap; mv keys.snap s.snap
          restore --new-cluster --node 1 --data r --members $one; lose
          start r 1 2; within kvctl status --check; start added 2 3
          kvctl member add 2 --peer 10.77.0.3:7380 --client 10.77.0.3:7379 --timeout 30s
          within test -e added/addresses-disabled
          """)
    }

    @Test("every way to restore or recover beside the running original makes a copy")
    func besideOriginal() async throws {
      try await Cluster.expectOnMachine(
        Self.original + """
          two=$one,2=10.77.0.3:7380/10.77.0.3:7379
          restore --node 1 --data r1 --members $two >first
          restore --node 2 --data r2 --members $two $(grep -o -e '--restore-id [^ ]*' first)
          restore --data all --members $two
          for flag in ignore-running new-cluster; do
            kvctl setup --plain --host 10.77.0.2 --config $flag.yaml --data $flag \\
              --restore s.snap --$flag | grep 'kvctl address enable'
          done
          cp -r c/n1 disk; kvctl recover apply disk --yes --despite-quorum --ignore-running
          ls {r1,r2,all/n1,all/n2,ignore-running/n1,new-cluster/n1,disk}/addresses-disabled
          """)
    }

    @Test("a restore after a disaster keeps its addresses")
    func disaster() async throws {
      try await Cluster.expectOnMachine(
        Self.original + """
          lose; restore --node 1 --data r --members $one
          start r 1 2; within has 10.77.0.80
          """)
    }
  }
}
