import Glibc
import NetworkTypes
import Testing

@testable import LinuxNetwork

extension KernelTests {
  @Suite("Saved rulesets")
  struct SavedRulesetKernelTests {
    static let addresses = ["10.77.0.100", "fd77::100"]

    /// The output of `nft list ruleset` in a temporary file.
    private final class SavedRuleset {
      let path: String

      init(of host: LabHost, zone: String = "EAST-14") throws {
        path = String(try host.sh("mktemp").dropLast())
        try host.sh("TZ=\(zone) nft list ruleset > \(path)")
      }

      deinit { unlink(path) }

      /// Loading in the westernmost time zone moves the saved deadlines into the future.
      func load(on host: LabHost, flushing: Bool = false) throws {
        try host.sh("(echo \(flushing ? "flush ruleset" : ""); cat \(path)) | TZ=WEST+12 nft -f -")
      }
    }

    @Test(
      "a holder's ruleset loads on another host, closed", arguments: addresses,
      ["UTC", "EAST-14", "WEST+12"])
    func freshHost(text: String, zone: String) async throws {
      try await NamespaceLab.run(hosts: 4, text) { lab, vip in
        let (host, fresh, backend, client) = (
          lab.hosts[0], lab.hosts[1], lab.hosts[2], lab.hosts[3]
        )
        let holder = try VIPHolder(balancing: vip, on: host, to: backend)
        let listeners = try [8080, 8081].map {
          try backend.listen(on: backend.address(like: vip), port: $0)
        }
        let saved = try SavedRuleset(of: host, zone: zone)
        try host.sh("test $(grep -cE 'eth0|device|ifname' \(saved.path)) = 0")
        try saved.load(on: fresh)
        _ = try LabConnection(from: fresh, to: vip, listeners[0], listeners[1])
        try holder.close()
        try fresh.sh(VIPHolder.enableForwarding + "; ip address add \(vip) dev eth0 nodad 2>&1")
        for neighbor in [client, backend] { try neighbor.direct(vip, to: fresh) }
        try lab.check(!client.isAnswered(about: vip) && !client.canReach(vip), "it is closed")
        try lab.check(client.connect(to: vip, port: 80, within: 100) == nil, "nothing is forwarded")
        try lab.check(fresh.clean().count == 2 && client.canReach(vip), "the copy is removed")
      }
    }

    @Test(
      "a ruleset loads over changed rules, and reopens nothing", arguments: addresses,
      [false, true])
    func liveHost(text: String, flushing: Bool) async throws {
      try await NamespaceLab.run(hosts: 2, text) { lab, vip in
        let (host, client) = (lab.hosts[0], lab.hosts[1])
        let holder = try VIPHolder(standbyFor: vip, on: host)
        let standby = try SavedRuleset(of: host)
        try holder.renew(seconds: 60)
        let backend = client.address(like: vip)
        let endings: [() throws -> Void] = [
          holder.close, { try holder.send(FenceDeadlines(timeout: 10, wallDeadline: 1)) },
        ]
        for (index, end) in endings.enumerated() {
          try holder.install(
            forwarding: VIPHolder.forwarding(to: backend, isUDP: index == 0), replacing: true)
          try holder.open()
          try lab.check(client.canReach(vip), "it is open")
          let saved = try SavedRuleset(of: host)
          try holder.install(forwarding: VIPHolder.forwarding(to: backend, ports: [9000]))
          try end()
          for ruleset in [saved, standby] {
            try ruleset.load(on: host, flushing: flushing)
            try lab.check(!client.isAnswered(about: vip) && !client.canReach(vip), "it is closed")
          }
          try lab.check(!holder.ruleset.isIntact(), "the load is noticed")
        }
      }
    }
  }
}
