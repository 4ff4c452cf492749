import Testing

extension EndToEnd {
  @Suite(
    "A machine with nothing but its disk",
    .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct BootTests {
    private static let node = """
      boot() { "$@" kvnode --config /etc/quoin/node.yaml 2>>log & node=$!; }
      names() { rm -f /etc/hosts; printf '%s\\n' '127.0.0.1 localhost' "$@" >/etc/hosts; }
      rm -f /etc/resolv.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf

      """

    @Test("a member listens on every address of its name, and needs no name server to do so")
    func hostName() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          ip address add fd77::1/64 dev eth0 nodad
          names '10.77.0.1 one.test' 'fd77::1 one.test' 'fd77::9 one.test' 'fe80::5 one.test'
          kvctl setup --plain --host one.test; boot
          serves() { for at in 10.77.0.1 '[fd77::1]'; do within curl -fsg $at:7379/readyz; done; }
          serves; within grep fd77::9 /var/lib/quoin/n1/hosts
          within eval '! kvctl address add 10.77.0.1 2>error'; grep 'address of node 1' error
          kill -KILL $node; wait $node || true
          names
          nft 'table ip dns { chain in { type filter hook input priority 0
            udp dport 53 drop; }; }'
          echo options timeout:2 attempts:1 >>/etc/resolv.conf
          boot; serves; kvctl put a 1
          within eval 'kvctl status | grep "last known addresses.*one.test"'
          ip address add fd77::9/64 dev eth0 nodad; curl -fsg '[fd77::9]:7379/readyz'
          """)
    }

    @Test("a clock in 1970 invalidates no certificate, not even that of a CA made by another tool")
    func lostClock() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=site \\
            -keyout key.pem -out ca.pem; cat key.pem ca.pem >both.pem
          kvctl setup --host 10.77.0.1 --ca both.pem >first; boot; within kvctl put a 1
          kvctl member join "$(awk '/--join/ { print $4; exit }' first)" --host 10.77.0.2 \\
            --data second --detach
          within eval 'kvctl status | grep "2 of 2 voters"'
          kvctl cluster down --data second; finish $node
          library=$(ls /usr/lib/*/faketime/libfaketimeMT.so.1)
          boot env LD_PRELOAD="$library:libc.so.6:libstdc++.so.6" \\
            FAKETIME=-$(($(date +%s) - 3600)) FAKETIME_DONT_FAKE_MONOTONIC=1 env
          kvnode --config second/n2/node.yaml 2>>log &
          within kvctl put b 2; grep '^1970.*connected to node 2' log
          """)
    }

    @Test("members behind NAT listen on their own addresses, and are known by others")
    func translatedAddresses() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          ip route add default dev eth0
          nft 'table ip outside { chain out { type nat hook output priority -100;
            dnat to ip daddr map { 203.0.113.1 : 10.77.0.1, 203.0.113.2 : 10.77.0.2 }; }; }'
          fails --advertise kvctl setup --host 203.0.113.1
          kvctl setup --host 10.77.0.1 --advertise 203.0.113.1 >first; boot; within kvctl put a 1
          mkdir e2
          kvctl setup --join "$(awk '/--join 203.0.113.1/ { print $4; exit }' first)" \\
            --host 10.77.0.2 --advertise 203.0.113.2 --config e2/node.yaml --data d2 & join=$!
          within test -s e2/node.yaml; kvnode --config e2/node.yaml 2>>log &
          wait $join
          kvctl member ls >members; grep 203.0.113.1:7380 members; grep 203.0.113.2:7379 members
          within curl -fsS --cacert d2/n2/tls/authority.pem https://203.0.113.2:7379/readyz
          kvctl setup | grep 'nothing was changed'
          fails 'already node 1' kvctl setup --advertise 203.0.113.9
          kvctl cluster secret secret; mkdir /etc/e3
          kvctl setup --founders 203.0.113.5,203.0.113.6,203.0.113.7 --secret secret \\
            --advertise 203.0.113.6 --client-port 7479 --peer-port 7480 \\
            --config /etc/e3/node.yaml --data /var/lib/d3
          kvnode --config /etc/e3/node.yaml --check-config; grep 'id: 2' /etc/e3/node.yaml
          """)
    }

    @Test("a VIP outside every subnet is unverified until a client has reached it")
    func routedVIP() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          kvctl setup --plain --host 10.77.0.1 --vip 10.77.0.100
          sed -i s/10.77.0.100/10.88.0.100/ /etc/quoin/node.yaml
          boot env QUOIN_NODE_USER=quoin
          within eval 'kvctl status | grep "none of this host.s subnets"'
          curl -fsS --interface 10.77.0.2 10.88.0.100:7379/readyz
          within eval '! kvctl status | grep subnets'
          """)
    }

    @Test("a node whose file cannot be read gets no turn")
    func unreadableConfiguration() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          kvctl setup --plain --host 10.77.0.1; boot; within kvctl put a 1
          echo 'history: [' >>/etc/quoin/node.yaml
          status=0; kvctl node turn -- touch ran || status=$?
          test $status = 3 -a ! -e ran
          kvctl node turn --force -- touch ran; test -e ran
          """)
    }

    @Test("a request for the lock that times out gives no turn")
    func lostLockRequest() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          kvctl setup --plain --host 10.77.0.1; boot; within kvctl put a 1
          # Drop the segments that begin with "POST /v1/loc", after a header of 32 bytes.
          nft 'table ip loss { chain in { type filter hook input priority 0
            tcp dport 7379 @th,256,96 0x504f5354202f76312f6c6f63 drop; }; }'
          fails 'may not restart now' kvctl node turn --wait 5s -- touch ran
          test ! -e ran; test $(grep -c 'by the clock' said) = 0
          timeout 60 kvctl node turn --force -- touch ran; test -e ran
          """)
    }

    @Test("a leader whose follower's disk is full takes its turn by the clock")
    func turnBesideFullDisk() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          kvctl setup --plain --host 10.77.0.1; boot; within kvctl put a 1
          mkdir d2; mount -t tmpfs -o size=200m none d2
          kvnode --node-id 2 --node-data d2/n2 --listen-client 10.77.0.2:7379 \\
            --listen-peer 10.77.0.2:7380 2>>log &
          within kvctl member add 2 --peer 10.77.0.2:7380 --client 10.77.0.2:7379
          within eval 'kvctl status | grep "2 of 2 voters"'
          while head -c 1M /dev/urandom | kvctl put large -; do cat /dev/zero >>d2/x || true; done
          within eval 'kvctl status -o json | grep disk_full'
          kvctl node turn --wait 40s -- touch ran 2>said; grep 'lock cannot be taken' said
          """)
    }

    @Test("a node that can store no lock waits for its time, and does not waive its turn")
    func turnWithoutLock() async throws {
      try await Cluster.expectOnMachine(
        Self.node + """
          kvctl setup --plain --host 10.77.0.1 --set memory.limit=1MiB; boot
          within eval 'kvctl status | grep memory.limit'
          # Use up the reserve for small writes.
          fill() { curl -s -X PUT -d "$(printf "%$1s")" "10.77.0.1:7379/v1/kv/$1-[1-$2]"; }
          set +x; fill 16000 4500 >/dev/null; fill 1 100 >/dev/null; set -x
          kvctl node turn -- touch ran 2>said
          test -e ran; grep 'lock cannot be taken' said; test $(grep -c 'without one' said) = 0
          """)
    }
  }
}
