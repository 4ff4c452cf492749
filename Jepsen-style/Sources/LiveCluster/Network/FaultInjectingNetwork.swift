package import Faults
package import RaftTypes

/// A network between the nodes whose links can be impaired.
package protocol FaultInjectingNetwork: Sendable {
  /// The kinds of network fault that this implementation can inject. The harness reports other
  /// kinds as untested.
  static var supportedImpairments: [LinkImpairmentKind] { get }
  /// Sets the network faults on `path` (one direction of a link), replacing any earlier ones.
  func set(_ impairment: LinkImpairment, on path: NetworkPath) throws(HarnessError)
  /// Returns the cumulative counts of impaired traffic on `path`.
  func effects(on path: NetworkPath) throws(HarnessError) -> LinkImpairmentCounters
  /// Returns the node's peer listen address and the address that its peers dial.
  func peerAddress(_ node: NodeID) -> (listens: String, dialed: String)
  /// Returns the address at which clients connect to the node.
  func clientAddress(_ node: NodeID) -> (host: String, port: UInt16)
  /// Returns the arguments to prepend to the node's command line.
  func commandPrefix(_ node: NodeID) -> [String]
  /// Tears down the network.
  func close()
}

package enum LinkImpairmentKind: String, CaseIterable, Sendable {
  case cut, delay, loss, duplication, reordering, bandwidth
}

/// Counts the traffic affected by injected faults on one direction of a link. `ProxyNetwork` counts
/// peer protocol frames, and `NamespaceNetwork` counts packets.
package struct LinkImpairmentCounters: Hashable, Sendable {
  package var cut: UInt64 = 0
  package var delayed: UInt64 = 0
  package var lost: UInt64 = 0
  package var duplicated: UInt64 = 0
  package var reordered: UInt64 = 0
  package var throttled: UInt64 = 0

  package init() {}

  package static func + (a: LinkImpairmentCounters, b: LinkImpairmentCounters)
    -> LinkImpairmentCounters
  {
    var sum = a
    sum.cut += b.cut
    sum.delayed += b.delayed
    sum.lost += b.lost
    sum.duplicated += b.duplicated
    sum.reordered += b.reordered
    sum.throttled += b.throttled
    return sum
  }

  package static func - (a: LinkImpairmentCounters, b: LinkImpairmentCounters)
    -> LinkImpairmentCounters
  {
    var rest = a
    rest.cut -= b.cut
    rest.delayed -= b.delayed
    rest.lost -= b.lost
    rest.duplicated -= b.duplicated
    rest.reordered -= b.reordered
    rest.throttled -= b.throttled
    return rest
  }

  package subscript(_ impairment: LinkImpairmentKind) -> UInt64 {
    switch impairment {
    case .cut: cut
    case .delay: delayed
    case .loss: lost
    case .duplication: duplicated
    case .reordering: reordered
    case .bandwidth: throttled
    }
  }
}
