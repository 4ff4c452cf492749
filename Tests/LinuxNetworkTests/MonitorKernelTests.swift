import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Monitors")
  struct MonitorKernelTests {
    /// Overruns a monitor's receive buffer with changes to another table.
    private static let flood = """
      echo "table ip big { set s { type mark; elements = { $(seq -s, 8000) }; }; }" | nft -f -
      nft delete table ip big
      """

    @Test(
      "every foreign change to the tables is noticed, even if notifications are lost",
      arguments: [
        "flush ruleset", "flush ruleset arp", "flush table inet $T", "flush chain inet $T input",
        "flush set inet $T full4", "flush map arp $T open4", "insert rule inet $T output accept",
        "delete rule arp $T output handle 5", "replace rule arp $T output handle 5 accept",
        "add element inet $T fenced4 { 10.0.0.1 }", "delete element arp $T fenced4 { 10.77.0.100 }",
        "add table inet $T { flags dormant; }", "add chain inet $T input { policy drop; }",
        "add chain inet $T extra", "flush ruleset; $(nft list ruleset)",
      ])
    func tampering(command: String) async throws {
      try await NamespaceLab.run(hosts: 1, "10.77.0.100") { lab, vip in
        let holder = try VIPHolder(vip, on: lab.hosts[0])
        for prelude in ["", Self.flood] {
          try holder.open()
          try lab.hosts[0].sh("\(prelude)\nT=\(holder.ruleset.id.table); nft \"\(command)\"")
          try lab.check(holder.ruleset.takeChange() && !holder.ruleset.isIntact(), "it is noticed")
          try lab.check((try? holder.open()) == nil, "no renewal is confirmed")
          try holder.install(replacing: true)
          try lab.check(holder.ruleset.isIntact(), "it is repaired")
        }
      }
    }

    @Test(
      "changes to other tables leave the rules intact", arguments: ["10.77.0.100", "fd77::100"])
    func otherTables(text: String) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let holder = try VIPHolder(balancing: vip, on: lab.hosts[0], to: lab.hosts[1])
        for script in ["nft add table ip other; nft flush ruleset ip", Self.flood, Self.flood] {
          try lab.hosts[0].sh(script)
          try lab.check(holder.ruleset.takeChange() && holder.ruleset.isIntact(), "they are intact")
          try holder.close()
          try holder.install()
          try holder.install(forwarding: VIPHolder.forwarding(to: lab.hosts[1].address(like: vip)))
          try holder.open()
        }
        let second = try VIPHolder(vip.series(1)[0], on: lab.hosts[0])
        _ = holder.ruleset.takeChange()
        try second.open()
        try lab.check(!holder.ruleset.takeChange(), "another guard's renewal is no event")
      }
    }

    @Test("only other programs' changes are events", arguments: ["10.77.0.100", "fd77::100"])
    func events(text: String) async throws {
      try await NamespaceLab.run(hosts: 1, text) { lab, vip in
        let host = lab.hosts[0]
        // Duplicate address detection of the link-local address would end with a notification.
        _ = try NamespaceLab.wait(upTo: 3000) { try host.sh("ip address").contains("ff:fe") }
        try host.ip("address flush dev eth0 scope link")
        let holder = try VIPHolder(standbyFor: vip, on: host)
        let monitor = try host.withNamespace { try InterfaceMonitor(ignoring: holder.addresses) }
        for _ in 0..<3 {
          try holder.open()
          try holder.renew(seconds: 60)
        }
        var descriptors = [monitor.descriptor, holder.ruleset.descriptor].map {
          pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
        }
        try lab.check(poll(&descriptors, 2, 50) == 0, "renewals cause no wakeup")
        try holder.remove()
        try lab.check(!monitor.takeChange(), "our own removal is no event")
        try holder.renew(seconds: 60)
        for script in [
          "ip address delete \(vip)/\(vip.bytes.count * 8) dev eth0",
          "ip address add \(vip) dev lo",
          "seq -f 'route add 10.9.0.0/24 dev eth0 metric %g' 2000 | ip -batch -",
          "ip link set eth0 address 02:00:00:00:00:77",
        ] {
          try host.sh(script)
          try lab.check(monitor.takeChange(), "\(script) is noticed")
        }
        try lab.unplug(host)
        try lab.check(
          NamespaceLab.wait(upTo: 3000, for: monitor.takeChange) != nil, "so is the carrier")
        try host.ip("link delete eth0")
        try lab.check(monitor.takeChange(), "so is the deletion")
      }
    }
  }
}
