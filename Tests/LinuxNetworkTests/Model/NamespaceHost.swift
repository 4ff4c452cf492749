import AddressGuard
import Glibc
import GuardCore
import LinuxNetwork
import NetworkTypes
import SimulatedHosts

/// The first host of a lab. The second is its client, and the third its backend.
final class NamespaceHost: ScriptedHost {
  private let lab: NamespaceLab
  private var interface = "eth0"
  private var savedRuleset = ""
  private var host: LabHost { lab.hosts[0] }
  private var client: LabHost { lab.hosts[1] }
  private var backend: LabHost { lab.hosts[2] }

  init(_ lab: NamespaceLab) throws {
    self.lab = lab
    try host.sh(VIPHolder.enableForwarding)
  }

  func startGuard() throws -> any HostNetwork { try host.withNamespace { try LinuxHostNetwork() } }

  func apply(_ change: KernelChange) throws {
    switch change {
    case .flushRuleset: try host.sh("nft flush ruleset")
    case .flushARPFamily: try host.sh("nft flush ruleset arp")
    case .flushInetFamily: try host.sh("nft flush ruleset inet")
    case .saveRuleset: savedRuleset = try host.sh("nft list ruleset")
    case .loadRuleset: try host.sh("nft -f - <<'END'\nflush ruleset\n\(savedRuleset)\nEND")
    case .dropForwarded(let drops):
      let chain = "{ type filter hook forward priority 0; policy \(drops ? "drop" : "accept"); }"
      try host.sh("nft 'add table inet other; add chain inet other routed \(chain)'")
    case .renameLink(let name):
      try host.ip("link set \(interface) name \(name)")
      interface = name
    case .changeHardwareAddress: try host.ip("link set \(interface) address 02:00:00:00:01:01")
    case .carrier(let isPlugged): try isPlugged ? lab.plug(host) : lab.unplug(host)
    case .deleteLink: try host.ip("link delete \(interface)")
    case .createLink:
      try lab.addInterface(interface, to: host)
      try apply(.ownAddresses(true))
    case .ownAddresses(let exist):
      let verb = exist ? "add" : "delete"
      try host.ip(
        "address \(verb) 10.77.0.1/24 dev \(interface)",
        "address \(verb) fd77::1/64 dev \(interface)\(exist ? " nodad" : "")")
    case .relabelAddresses:
      try host.ip(
        "address delete 10.77.0.1/24 dev \(interface)",
        "address add 10.77.0.1/24 dev \(interface) label \(interface):1")
    case .removeManagedAddresses:
      try host.ip("address flush to 10.77.0.100/32", "address flush to fd77::64/128")
    }
  }

  func elapse(milliseconds: UInt64) { usleep(UInt32(milliseconds * 1000)) }

  func resolves(_ address: IPAddress) throws -> Bool { try client.isAnswered(about: address) }

  func accepts(_ address: IPAddress) throws -> Bool {
    try direct(address, from: client) && client.canReach(address)
  }

  func forwards(_ address: IPAddress) throws -> Bool {
    guard try direct(address, from: client), try direct(address, from: backend) else {
      return false
    }
    let listener = try backend.listen(on: backend.address(like: address), port: 8080)
    return try withExtendedLifetime(listener) {
      try client.connect(to: address, port: 80, within: 100) != nil
    }
  }

  /// Bypasses neighbor resolution in both directions. Returns false if the host has no interface.
  private func direct(_ address: IPAddress, from peer: LabHost) throws -> Bool {
    guard let link = try? host.withNamespace({ try NetworkInterface.named(interface) }) else {
      return false
    }
    try peer.ip("neighbour replace \(address) dev eth0 lladdr \(link.hardwareAddress)")
    let (own, hardware) = (peer.address(like: address), try peer.interface().hardwareAddress)
    try host.ip("neighbour replace \(own) dev \(interface) lladdr \(hardware)")
    return true
  }
}
