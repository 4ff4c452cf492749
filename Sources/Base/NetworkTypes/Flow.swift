/// The 4-tuple of a TCP connection to a service address, from the server's side. Used to reset the
/// client's connection after a failover.
package struct Flow: Hashable, Sendable, CustomStringConvertible {
  package let local: IPAddress
  package let localPort: UInt16
  package let remote: IPAddress
  package let remotePort: UInt16

  /// - Precondition: both addresses have the same address family.
  package init(local: IPAddress, localPort: UInt16, remote: IPAddress, remotePort: UInt16) {
    precondition(
      local.family == remote.family, "a connection between \(local) and \(remote) cannot be")
    self.local = local
    self.localPort = localPort
    self.remote = remote
    self.remotePort = remotePort
  }

  package var description: String { "[\(local)]:\(localPort) <- [\(remote)]:\(remotePort)" }
}

extension Flow: Comparable {
  /// Compares the remote port first, because it is the field most likely to differ.
  package static func < (a: Self, b: Self) -> Bool {
    if a.remotePort != b.remotePort { return a.remotePort < b.remotePort }
    if a.remote != b.remote { return a.remote < b.remote }
    if a.localPort != b.localPort { return a.localPort < b.localPort }
    return a.local < b.local
  }
}
