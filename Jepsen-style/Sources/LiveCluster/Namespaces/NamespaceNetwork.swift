package import Faults
package import RaftTypes
internal import Synchronization

/// A test network with one namespace per node, joined by a bridge and impaired by nftables rules.
///
/// It is created inside the harness's `NamespaceSandbox`, so no packet leaves it and the kernel
/// removes it when its last process exits. The addresses are from the range that RFC 2544 reserves
/// for tests.
package final class NamespaceNetwork: FaultInjectingNetwork {
  private let nodes: [NodeID]
  private let impairments = Mutex<[NetworkPath: LinkImpairment]>([:])

  package static let supportedImpairments: [LinkImpairmentKind] = [.cut, .loss, .bandwidth]

  /// The reason why network namespaces cannot be used, or nil if they can.
  package static var unavailableReason: String? {
    guard NamespaceSandbox.isAvailable else { return "only root may make network namespaces" }
    let missing = ["ip", "nft", "nsenter", "unshare", "mount"].filter {
      !ExternalCommand.exists($0)
    }
    guard missing.isEmpty else {
      return "missing programs: \(missing.joined(separator: ", ")) "
        + "(Debian: iproute2, nftables, util-linux)"
    }
    return nil
  }

  package init(_ nodes: [NodeID]) throws(HarnessError) {
    self.nodes = nodes
    guard NamespaceSandbox.isInside else {
      throw HarnessError("namespaces are made in a private world only: start through faultlab live")
    }
    try Directory.make("/run/netns")
    _ = try ExternalCommand.run(["mount", "-t", "tmpfs", "qlive", "/run/netns"])
    _ = try ExternalCommand.run(["ip", "link", "set", "lo", "up"])
    _ = try ExternalCommand.run(["ip", "link", "add", "qlive-br", "type", "bridge"])
    _ = try ExternalCommand.run(["ip", "address", "add", "198.18.0.254/24", "dev", "qlive-br"])
    _ = try ExternalCommand.run(["ip", "link", "set", "qlive-br", "up"])
    for node in nodes { try connect(node) }
  }

  private func connect(_ node: NodeID) throws(HarnessError) {
    let name = Self.name(node)
    let port = "qlive-p\(node.number)"
    let inside = ["ip", "-n", name]
    _ = try ExternalCommand.run(["ip", "netns", "add", name])
    _ = try ExternalCommand.run(
      ["ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", name])
    _ = try ExternalCommand.run(["ip", "link", "set", port, "master", "qlive-br", "up"])
    _ = try ExternalCommand.run(
      inside + ["address", "add", Self.host(node) + "/24", "dev", "eth0"])
    _ = try ExternalCommand.run(inside + ["link", "set", "eth0", "up"])
    _ = try ExternalCommand.run(inside + ["link", "set", "lo", "up"])
    try apply(at: node)
  }

  package func set(_ impairment: LinkImpairment, on path: NetworkPath) throws(HarnessError) {
    impairments.withLock { $0[path] = impairment }
    try apply(at: path.to)
  }

  private func apply(at node: NodeID) throws(HarnessError) {
    let sources = impairments.withLock { impairments in
      nodes.filter { $0 != node }.map { other in
        (other, Self.host(other), impairments[NetworkPath(from: other, to: node)] ?? .none)
      }
    }
    _ = try ExternalCommand.run(
      Self.enter(node) + ["nft", "-f", "/dev/stdin"], input: NftablesRules.script(sources))
  }

  package func effects(on path: NetworkPath) throws(HarnessError) -> LinkImpairmentCounters {
    let listing = try ExternalCommand.run(
      Self.enter(path.to) + ["nft", "list", "counters", "table", "inet", NftablesRules.table])
    let packets = NftablesRules.packets(listing)
    var effects = LinkImpairmentCounters()
    effects.cut = packets["cut\(path.from.number)"] ?? 0
    effects.lost = packets["loss\(path.from.number)"] ?? 0
    effects.throttled = packets["rate\(path.from.number)"] ?? 0
    return effects
  }

  package func peerAddress(_ node: NodeID) -> (listens: String, dialed: String) {
    let address = "\(Self.host(node)):21100"
    return (address, address)
  }

  package func clientAddress(_ node: NodeID) -> (host: String, port: UInt16) {
    (Self.host(node), 21000)
  }

  package func commandPrefix(_ node: NodeID) -> [String] { Self.enter(node) }

  /// Removes the namespaces and links, because the next run in this process reuses their names.
  package func close() {
    for node in nodes {
      // Delete the veth pair explicitly, because the kernel removes a deleted namespace's
      // interfaces asynchronously.
      _ = try? ExternalCommand.run(["ip", "link", "delete", "qlive-p\(node.number)"])
      _ = try? ExternalCommand.run(["ip", "netns", "delete", Self.name(node)])
    }
    _ = try? ExternalCommand.run(["ip", "link", "delete", "qlive-br"])
  }

  private static func name(_ node: NodeID) -> String { "qlive-\(node.number)" }
  private static func host(_ node: NodeID) -> String { "198.18.0.\(node.number)" }
  // The command prefix that execs a program in the node's namespace.
  private static func enter(_ node: NodeID) -> [String] {
    ["nsenter", "--net=/run/netns/\(name(node))"]
  }
}
