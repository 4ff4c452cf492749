import Glibc
import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("The SYN relay")
  struct SYNRelayKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    /// Starts a connection that the holder must leave unanswered.
    private static func connect(from client: LabHost, to vip: IPAddress, in lab: NamespaceLab)
      throws -> TCPSocket
    {
      let socket = try client.withNamespace { TCPSocket(vip.family) }
      let isConnected = socket.connect(to: vip, port: 80, within: 20)
      try lab.check(!isConnected && !socket.wasRefused, "the SYN is held")
      return socket
    }

    private static func addRule(_ rule: String, at hook: String, on host: LabHost) throws {
      try host.sh(
        "nft 'table inet lab { chain c { type filter hook \(hook) priority 0; \(rule); }; }'")
    }

    /// A connecting client answers a tickle ACK with a reset, and then repeats its SYN.
    private static let countResets = "tcp dport 80 tcp flags rst counter"

    private static func hasCounted(_ host: LabHost) throws -> Bool {
      try !host.sh("nft list table inet lab").contains("packets 0")
    }

    @Test(
      "the next holder answers a SYN that was sent only once, also below a bridge or macvlan",
      arguments: addresses, ["", "bridge", "macvlan"])
    func relay(text: String, upper: String) async throws {
      try await NamespaceLab.run(hosts: 3, text) { lab, vip in
        let client = lab.hosts[2]
        if !upper.isEmpty {
          try lab.hosts[0].sh("echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore")
          try lab.hosts[0].ip(
            "address flush dev eth0",
            upper == "bridge"
              ? "link add up0 type bridge\nlink set eth0 master up0"
              : "link add up0 link eth0 type \(upper)",
            "link set up0 up", "address add 10.77.0.1/24 dev up0",
            "address add fd77::1/64 dev up0 nodad")
        }
        let guards = try lab.hosts.prefix(2).map { try LabGuard(of: vip, on: $0) }
        let listeners = try lab.hosts.prefix(2).map { try $0.listen(on: vip, port: 80) }
        try guards[0].claim(Term(1))
        let earlier = try NamespaceLab.require(client.connect(to: vip, port: 80, within: 5000))
        let accepted = try NamespaceLab.require(listeners[0].accept(within: 5000))
        try guards[0].send(.drain(Term(1)))
        try lab.check(
          earlier.send("x") && accepted.isReady(for: POLLIN, within: 5000), "open connections work")
        var sockets = [try Self.connect(from: client, to: vip, in: lab)]
        try guards[0].send(.release(Term(1)))
        sockets.append(try Self.connect(from: client, to: vip, in: lab))
        try Self.addRule("tcp flags syn drop", at: "output", on: client)
        try guards[1].claim(Term(2))
        for socket in sockets {
          try guards[0].run(until: "it connects") { listeners[1].accept(within: 0) != nil }
          try lab.check(socket.error == 0, "it was not reset")
        }
        try guards[0].run(until: "the block is removed") {
          try !lab.hosts[0].sh("nft list ruleset").contains("draining")
        }
      }
    }

    @Test("a holder that resumes wakes its clients", arguments: addresses)
    func resume(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let (holder, client) = (try LabGuard(of: vip, on: lab.hosts[0]), lab.hosts[1])
        let listener = try lab.hosts[0].listen(on: vip, port: 80)
        try Self.addRule("ct state invalid drop; \(Self.countResets)", at: "output", on: client)
        try holder.claim(Term(1))
        try holder.send(.drain(Term(1)))
        let socket = try Self.connect(from: client, to: vip, in: lab)
        try holder.send(.resume(Term(1)))
        try holder.run(until: "it connects") { listener.accept(within: 0) != nil }
        try lab.check(socket.error == 0 && Self.hasCounted(client), "it was tickled")
      }
    }

    @Test("a new holder wakes the clients on its own host", arguments: addresses)
    func localClient(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let host = lab.hosts[0]
        let (holder, listener) = try (LabGuard(of: vip, on: host), host.listen(on: vip, port: 80))
        try host.direct(vip, to: lab.hosts[1])
        try Self.addRule(Self.countResets, at: "output", on: host)
        let socket = try Self.connect(from: host, to: vip, in: lab)
        try holder.claim(Term(1))
        try holder.run(until: "it connects") { listener.accept(within: 0) != nil }
        try lab.check(socket.error == 0 && Self.hasCounted(host), "it was tickled")
      }
    }

    @Test("a saved ruleset blocks no SYN", arguments: addresses)
    func savedBlock(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let (host, client) = (lab.hosts[0], lab.hosts[1])
        let own = host.address(like: vip)
        var batch = NFTablesBatch(NFTable(family: .inet, name: "lab"))
        batch.addTable()
        SYNBlockRules.add(for: [own], in: &batch)
        try host.withNamespace { try NFTablesSocket().opened().request(batch.messages, "block") }
        try lab.check(!client.canReach(own), "the original blocks")
        try host.sh("(echo flush ruleset; nft list ruleset) | nft -f -")
        try lab.check(
          NamespaceLab.wait(upTo: 5000) { try client.canReach(own) } != nil, "not so the copy")
      }
    }
  }
}
