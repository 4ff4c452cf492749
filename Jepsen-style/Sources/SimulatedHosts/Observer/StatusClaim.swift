package import NetworkTypes

/// Something that Quoin tells an operator about one address on one host.
package struct StatusClaim: Hashable, Sendable {
  package enum Kind: Hashable, Sendable {
    /// The leader's status calls the host the healthy holder.
    case serving
    /// The host's own readiness endpoint says the same.
    case ready
    case standby
    /// The leader's status calls this backend of a serving holder active.
    case forwarding(ListenerPort, to: PortForwardingRule.Target)
  }

  let kind: Kind
  let address: IPAddress
  let host: Int

  package init(_ kind: Kind, _ address: IPAddress, host: Int) {
    (self.kind, self.address, self.host) = (kind, address, host)
  }
}
