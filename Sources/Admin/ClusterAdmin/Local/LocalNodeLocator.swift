package import KeyValueClient
internal import LinuxNetwork
internal import NetworkTypes

/// Finds the nodes on this machine that a list of endpoints refers to.
///
/// A node listens at its own address and at the virtual IP (VIP), but the VIP leads to it only
/// while it is the leader. Without a leader, only its own address does.
package struct LocalNodeLocator {
  let sockets: [TCPListener]
  /// The endpoints in the installed node's configuration, which any user can read.
  let installed: (endpoint: Endpoint, vips: [Endpoint])?
  /// Whether an address stays on this host when the node stops leading.
  let isPermanent: (IPAddress) -> Bool
  /// The data directory of the kvnode that owns a socket, or nil if this user cannot see it.
  let directory: (TCPListener) -> String?

  /// Returns one endpoint, at the node's own address, for each local node that listens at one of
  /// `endpoints`.
  package func nodes(at endpoints: [Endpoint]) -> [Endpoint] {
    let found = endpoints.compactMap { node(at: $0)?.secured(as: $0) }
    guard found.count > 1 else { return found }
    var seen: Set<String> = []
    return found.filter {
      seen.insert(Dialer.sockets(sockets, at: $0).first.flatMap(directory) ?? "\($0)").inserted
    }
  }

  private func node(at endpoint: Endpoint) -> Endpoint? {
    let listener = Dialer.sockets(sockets, at: endpoint).first
    if let installed {
      // A node that is starting has no socket yet.
      let address = listener?.address ?? IPAddress(endpoint.host)
      let target = Endpoint(host: address?.description ?? endpoint.host, port: endpoint.port)
      if target == installed.endpoint { return endpoint }
      if installed.vips.contains(target) { return installed.endpoint }
    }
    guard let listener else { return nil }
    if isOwn(listener) { return endpoint }
    // Nodes of several clusters may share this machine, so the port alone proves nothing.
    guard let data = directory(listener) else { return nil }
    return sockets.first { $0.port == listener.port && isOwn($0) && directory($0) == data }
      .map { Endpoint(host: "\($0.address)", port: $0.port) }
  }

  private func isOwn(_ socket: TCPListener) -> Bool {
    socket.address.isLoopback || socket.address.isUnspecified || isPermanent(socket.address)
  }
}

extension LocalNodeLocator {
  package init() {
    self.init(
      sockets: TCPListener.all(),
      installed: InstalledNode.location.map { ($0.endpoint, InstalledNode.vips) },
      isPermanent: { address in
        let all = (try? InterfaceAddresses(owner: nil).all()) ?? []
        return all.contains { $0.address == address && !$0.isOurs }
      }, directory: { PortOwner.kvnode(of: [$0.inode]) })
  }
}
