import Testing

extension KernelTests {
  /// The rules are modeled on those of Docker, ufw 0.36 and firewalld 1.3.
  @Suite(
    "Common firewalls",
    .enabled(if: FirewallLab.has("nft") && FirewallLab.has("iptables"), "needs nft and iptables"))
  struct FirewallProductTests {
    static let docker = """
      *nat
      :DOCKER -
      -A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER
      -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
      -A DOCKER -i docker0 -j RETURN
      -A DOCKER ! -i docker0 -p tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:8080
      COMMIT
      *filter
      :FORWARD DROP
      :DOCKER -
      :DOCKER-USER -
      -A FORWARD -j DOCKER-USER
      -A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
      -A FORWARD -o docker0 -j DOCKER
      -A FORWARD -i docker0 ! -o docker0 -j ACCEPT
      -A FORWARD -i docker0 -o docker0 -j ACCEPT
      -A DOCKER -d 172.17.0.2/32 ! -i docker0 -o docker0 -p tcp --dport 8080 -j ACCEPT
      -A DOCKER-USER -j RETURN
      COMMIT
      """

    @Test("Docker's rule goes into DOCKER-USER", arguments: ["iptables", "iptables-legacy"])
    func docker(program: String) async throws {
      let messages = try await FirewallLab.run { lab in
        try lab.shell("echo '\(Self.docker)' | \(program)-restore")
        return try FirewallLab.Server.allCases.flatMap { try lab.repair(lab.traffic(to: $0)) }
      }
      let expected =
        "the firewall drops forwarded packets in table ip filter, chain FORWARD; run: \(program) "
        + "-I DOCKER-USER -m conntrack --ctorigdst 10.77.0.100 -j ACCEPT"
      #expect(messages == [expected])
    }

    @Test("one ufw command covers all backends, if any is blocked")
    func ufw() async throws {
      let message = try await FirewallLab.run { lab in
        try lab.shell(
          """
          iptables -P FORWARD DROP; iptables -N ufw-user-forward
          iptables -A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
          iptables -A FORWARD -j ufw-user-forward
          iptables -A ufw-user-forward -d 10.78.0.9 -p tcp --dport 8080 -j ACCEPT
          """)
        return try lab.problem(lab.traffic(port: 80, backends: ["10.78.0.9", "10.78.0.14"]))
      }
      let command = "run: ufw route prepend allow proto tcp to 10.78.0.8/29 port 8080"
      #expect(message?.hasSuffix(command) == true)
    }

    @Test("firewalld's command names the interface's zone")
    func firewalld() async throws {
      let messages = try await FirewallLab.run { lab in
        try lab.reset(
          adding: """
            table inet firewalld {
              chain filter_IN_work_pre {}
              chain filter_IN_work_allow { tcp dport 22 accept; }
              chain filter_IN_work { jump filter_IN_work_pre; jump filter_IN_work_allow; reject; }
              chain filter_INPUT {
                type filter hook input priority 10; ct state { established, related } accept
                ct status dnat accept; iifname eth0 goto filter_IN_work
              }
            }
            """)
        return try FirewallLab.Server.allCases.compactMap { try lab.problem(lab.traffic(to: $0)) }
      }
      let expected =
        "the firewall drops packets for port 7379 in table inet firewalld, chain filter_IN_work; "
        + "run: firewall-cmd --zone=work --add-port=7379/tcp"
      #expect(messages == [expected])
    }
  }
}
