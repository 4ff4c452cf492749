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
  private let hosts: [NodeID: NetworkNamespace]
  private let impairments = Mutex<[NetworkPath: LinkImpairment]>([:])

  package static let supportedImpairments: [LinkImpairmentKind] = [.cut, .loss, .bandwidth]

  /// The reason why network namespaces cannot be used, or nil if they can.
  package static var unavailableReason: String? {
    NetworkNamespace.unavailableReason(needing: ["nft", "mount"])
  }

  package init(_ nodes: [NodeID]) throws(HarnessError) {
    guard NamespaceSandbox.isInside else {
      throw HarnessError("namespaces are made in a private world only: start through faultlab live")
    }
    let sandbox = try NetworkNamespace.current()
    try sandbox.ip(["link set lo up"])
    try sandbox.addBridge("qlive-br", addresses: ["198.18.0.254/24"])
    var hosts: [NodeID: NetworkNamespace] = [:]
    for node in nodes {
      let host = try NetworkNamespace.create()
      try sandbox.connect(
        host, port: "qlive-p\(node.number)", bridge: "qlive-br",
        addresses: [Self.host(node) + "/24"])
      hosts[node] = host
    }
    (self.nodes, self.hosts) = (nodes, hosts)
    for node in nodes { try apply(at: node) }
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
      commandPrefix(node) + ["nft", "-f", "/dev/stdin"], input: NftablesRules.script(sources))
  }

  package func effects(on path: NetworkPath) throws(HarnessError) -> LinkImpairmentCounters {
    let listing = try ExternalCommand.run(
      commandPrefix(path.to) + ["nft", "list", "counters", "table", "inet", NftablesRules.table])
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

  package func commandPrefix(_ node: NodeID) -> [String] {
    guard let host = hosts[node] else { preconditionFailure("\(node) has no namespace") }
    return host.commandPrefix
  }

  /// Removes the links, because the next run in this process reuses their names and the kernel
  /// removes a namespace's interfaces asynchronously.
  package func close() {
    let links = nodes.map { "qlive-p\($0.number)" } + ["qlive-br"]
    _ = try? NetworkNamespace.current().ip(links.map { "link delete \($0)" })
  }

  private static func host(_ node: NodeID) -> String { "198.18.0.\(node.number)" }
}
