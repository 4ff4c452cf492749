/// What a lab host has besides Quoin: addresses, routes, a firewall, a container and a server.
struct SharedHost: Sendable {
  static let all = (1...3).map(SharedHost.init)
  static let serverPort: UInt16 = 8080

  /// Replies to HTTP and UDP on the port in its first argument, and names its process. Further
  /// arguments are addresses for UDP replies. After SIGTERM it runs on for the seconds
  /// in /run/db.linger. It is Perl so that it also runs as a unit on a minimal Debian machine.
  static let serverScript = #"""
    use IO::Socket::IP; use IO::Select;
    my @local = (LocalPort => shift, V6Only => 0, ReuseAddr => 1);
    my $tcp = IO::Socket::IP->new(@local, LocalHost => "::", Listen => 1024) or die $@;
    my @udp = map { IO::Socket::IP->new(@local, LocalHost => $_, Proto => "udp") or die $@ }
      "::", @ARGV;
    my @open;
    $SIG{PIPE} = "IGNORE";
    $SIG{TERM} = sub { open(my $file, "/run/db.linger") or exit; alarm <$file> };
    $SIG{ALRM} = sub { exit };
    while (1) {
      for my $ready (IO::Select->new($tcp, @udp, @open)->can_read(0.2)) {
        if ($ready == $tcp) { push @open, $tcp->accept // (); shift @open if @open > 100; next }
        my $peer = recv($ready, my $request, 4096, 0);
        if (grep { $_ == $ready } @udp) { send($ready, "ok", 0, $peer) if length $request; next }
        syswrite($ready, "HTTP/1.1 200 $$\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
        @open = grep { $_ != $ready } @open;
      }
    }
    """#

  /// An nft script that replaces the tables of a container runtime and of a firewall.
  static let firewall = """
    table ip containers; delete table ip containers; table inet firewall; delete table inet firewall
    table ip containers { chain postrouting {
      type nat hook postrouting priority 100; ip saddr 172.17.0.0/24 masquerade; }; }
    table inet firewall { chain input { type filter hook input priority 0; tcp dport 23 drop; }; }
    """

  let number: Int

  var namespace: String { TestNetworkTopology.host(number) }
  var container: String { "quoin-c\(number)" }
  var address: String { TestNetworkTopology.publicAddress(number) }
  var ipv6Address: String { "fd77::1\(number)" }
  var insideAddress: String { "10.79.0.1\(number)" }
  var mac: String { TestNetworkTopology.hardwareAddress(number) }
  var insideMAC: String { "02:00:0a:4f:00:1\(number)" }
  /// The MAC address during a fault. The last digit still identifies the host.
  var otherMAC: String { "02:00:0a:4d:01:1\(number)" }

  @discardableResult
  func run(_ script: String) throws(HarnessError) -> String {
    try NetworkNamespace(named: namespace).sh(script)
  }

  func prepare() throws(HarnessError) {
    try run(
      """
      \(configure())
      \(createInsideLink)
      echo 1 >/proc/sys/net/ipv4/ip_forward
      nft '\(Self.firewall)'
      """)
    let (host, pod) = (
      NetworkNamespace(named: namespace), try NetworkNamespace.create(named: container)
    )
    try host.connect(pod, port: "pod", addresses: ["172.17.0.2/24"])
    try host.ip(["address add 172.17.0.1/24 dev pod"])
    try pod.ip(["route add default via 172.17.0.1"])
  }

  /// A script that connects the host to the backends' network.
  var createInsideLink: String {
    let (port, bridges) = ("inside\(number)", TestNetworkTopology.bridgeNamespace)
    return """
      ip link add eth2 up address \(insideMAC) type veth peer name \(port) netns \(bridges)
      ip -n \(bridges) link set \(port) master \(BackendHost.insideBridge) up
      ip address add \(insideAddress)/24 dev eth2
      """
  }

  /// A script that brings the public interface up, as a network manager would.
  func configure(_ interface: String = "eth0") -> String {
    """
    ip link set \(interface) up
    ip address replace \(address)/24 dev \(interface)
    ip address replace \(ipv6Address)/64 dev \(interface) nodad
    ip route replace 192.0.2.0/24 via \(TestNetworkTopology.observerAddress)
    ip -6 route replace default via \(HolderProbe.ipv6Address)
    """
  }

  /// The rules, routes, addresses and sysctls that Quoin must leave alone, one a line.
  func foreignState() throws(HarnessError) -> Set<String> {
    let listing = try run(
      """
      nft list table ip containers || :; nft list table inet firewall || :
      ip route; ip -6 route; ip rule; ip -o address | awk '{ print $2, $4 }'
      cd /proc/sys/net
      grep . ipv4/ip_forward ipv4/ip_nonlocal_bind ipv4/conf/*/rp_filter ipv4/conf/*/arp_*
      """)
    let ignored = TestAddress.allCases.map(\.rawValue) + ["fe80:"]
    return Set(
      listing.split(separator: "\n").filter { line in !ignored.contains { line.contains($0) } }
        // The kernel reports a new link's carrier up to a second late.
        .map { $0.split(separator: " ").filter { $0 != "linkdown" }.joined(separator: " ") })
  }
}
