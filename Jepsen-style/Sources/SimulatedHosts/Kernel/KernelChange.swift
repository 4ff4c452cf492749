/// What a firewall, a network manager or an operator does to a host's network.
package enum KernelChange: Hashable, Sendable {
  case flushRuleset, flushARPFamily, flushInetFamily
  case saveRuleset
  /// Replaces all rules with those that were saved last.
  case loadRuleset
  /// Sets whether another firewall's forward chain has the policy `drop`.
  case dropForwarded(Bool)
  case renameLink(String)
  case changeHardwareAddress
  case carrier(Bool)
  case deleteLink, createLink
  /// Adds or removes the host's own addresses, and with them its routes.
  case ownAddresses(Bool)
  /// Gives the host's own address a label such as `eth0:1`.
  case relabelAddresses
  case removeManagedAddresses
}
