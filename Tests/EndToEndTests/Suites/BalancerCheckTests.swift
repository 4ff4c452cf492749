import Testing

extension EndToEnd {
  @Suite(
    "The checks and probes of balancers",
    .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct BalancerCheckTests {
    /// Two nodes, a backend on host 3 and a client on the machine itself.
    private static let site = """
      on() { nsenter --net=/run/netns/h$1 "${@:2}"; }
      export QUOIN_ENDPOINTS=10.77.0.11:7379
      for n in 1 2 3; do
        ip netns add h$n; ip link add h$n up master eth0 type veth peer eth0 netns h$n
        on $n ip link set lo up; on $n ip link set eth0 up
        on $n ip address add 10.77.0.1$n/24 dev eth0
      done
      on 1 kvctl cluster init --data c --nodes 1 --host 10.77.0.11 --client-base 7379 \\
        --peer-base 7380 --vip none
      for n in 1 2; do
        on $n sysctl -w net.ipv4.ip_forward=1 net.netfilter.nf_conntrack_tcp_be_liberal=1
        on $n vipguard --socket $PWD/guard$n --networks 10.77.0.0/24 2>>log &
        within test -S guard$n
        on $n kvnode --node-id $n --node-data $PWD/c/n$n --listen-client 10.77.0.1$n:7379 \\
          --listen-peer 10.77.0.1$n:7380 --vip-guard $PWD/guard$n \\
          --addresses-networks 10.77.0.0/24 2>>log &
      done
      within kvctl member add 2 --peer 10.77.0.12:7380 --client 10.77.0.12:7379
      on 3 sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2
      on 3 ip address add 10.77.0.102/32 dev lo

      """

    @Test("a busy backend sees no connection of theirs in either mode, and its stop is found")
    func unseen() async throws {
      try await Cluster.expectOnMachine(
        Self.site + """
          cat >server.py <<'END'
          import socket, sys
          server = socket.create_server(("", int(sys.argv[1])))
          server.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, int(sys.argv[2]))
          while True:
              with server.accept()[0] as client:
                  try:
                      client.recv(999)[0]
                      client.sendall(b"HTTP/1.0 200 OK\\r\\n\\r\\n")
                  except (IndexError, OSError):
                      print("silent", flush=True)
          END
          nsenter --net=/run/netns/h3 python3 server.py 80 0 >>seen & servers=$!
          nsenter --net=/run/netns/h3 python3 server.py 81 5 >>seen & servers+=" $!"
          for port in 80 81; do
            kvctl balancer add n$port 10.77.0.101:$port --backends 10.77.0.13:$port
            kvctl balancer add d$port 10.77.0.102:$port --backends 10.77.0.13:$port --mode direct
          done
          load() { curl -fsS -m 5 "10.77.0.10[1-2]:[80-81]/[1-$1]" --fail-early; }
          resets() { on 3 nstat -asz TcpExtEmbryonicRsts | awk '/Rsts/ { print $2 }'; }
          within load 1; first=$(resets); until (($(resets) >= first + 60)); do
            load 50; ((SECONDS < 80))
          done
          # The kernel completes the checks during which a node stalls for 200 ms.
          (($(wc -l <seen) < 6))
          kvctl balancer ls >list; test $(grep -c '1 of 1' list) = 4
          finish $servers
          within eval 'test $(kvctl balancer ls | grep -c "^ *[a-z]* *0 of 1") = 4'
          """)
    }
  }
}
