package import NetworkTypes

/// The nftables rules that one address needs: a fence, and its load balancers.
package struct AddressRules: Hashable, Sendable {
  package var address: IPAddress
  /// Whether a closed fence drops all of the address's traffic. Otherwise it drops only what this
  /// host would answer or send as the address, and routes its containers' traffic to the holder.
  package var isFullFence: Bool
  /// Requires the full fence.
  package var forwarding: [PortForwardingRule]
  /// Whether the address is pinned, which suspends its fence. The fence can be opened meanwhile, so
  /// that no packet is dropped when the pin ends.
  package var isPinned = false

  package init(_ address: IPAddress, isFullFence: Bool, forwarding: [PortForwardingRule] = []) {
    (self.address, self.isFullFence, self.forwarding) = (address, isFullFence, forwarding)
  }
}
