package import AdminSupport
package import KeyValueClient
internal import LinuxNetwork
internal import NIOCore
internal import NetworkTypes
internal import PosixStorage
internal import RaftTypes
internal import WriteAheadLog

/// Prevents kvctl on a member's machine from reaching a different cluster through the virtual IP
/// (VIP).
///
/// kvctl discovers its endpoints from this machine's listening sockets. These include the VIP,
/// because a node listens on the VIP even while another host holds it. After a disaster recovery,
/// that other host may belong to a different generation of the cluster (recovery epoch).
package struct VIPHolderCheck {
  /// The endpoints that lead to a node of this machine.
  package let nodes: [Endpoint]
  /// The virtual IP endpoints, which may currently be served by a node of another cluster.
  package let vips: [Endpoint]
  private let endpoints: [Endpoint]
  private let sockets: [TCPListener]

  /// - Parameter endpoints: The endpoints discovered from `sockets`, or the defaults in
  ///   `Endpoint.localCluster`.
  package init(_ endpoints: [Endpoint], sockets: [TCPListener]) {
    self.init(endpoints, sockets: sockets, isAssigned: HostInterface.isAssigned)
  }

  init(_ endpoints: [Endpoint], sockets: [TCPListener], isAssigned: (IPAddress) -> Bool) {
    (self.endpoints, self.sockets) = (endpoints, sockets)
    let shared: [Endpoint]
    if endpoints.first?.description == Endpoint.localCluster[0].description {
      // The first default endpoint is the VIP. Check it only if a node listens on a default port;
      // otherwise the VIP is the only known way to reach the cluster.
      let hasNode = endpoints.dropFirst().contains { node in sockets.contains { $0.serves(node) } }
      shared = hasNode ? [endpoints[0]] : []
    } else {
      shared = endpoints.filter { endpoint in
        IPAddress(endpoint.host).map { !$0.isLoopback && !isAssigned($0) } ?? false
      }
    }
    vips = shared
    nodes = endpoints.filter { !shared.contains($0) }
  }

  /// Returns the endpoints, omitting any VIP that is not confirmed to reach this machine's cluster.
  /// Blocks the thread, because kvctl resolves its options synchronously.
  package func run(dialer: Dialer, warn: (String) -> Void) throws(CommandFailure) -> [Endpoint] {
    guard !vips.isEmpty else { return endpoints }
    var probes: [Endpoint: EventLoopFuture<ClusterID?>] = [:]
    for endpoint in endpoints {
      probes[endpoint] = dialer.client(endpoint, within: Limits.vipCheckTimeout).identifyCluster()
    }
    return try select(warn: warn) { try? probes[$0]?.wait() }
  }

  func select(
    warn: (String) -> Void, clusterAt: (Endpoint) -> ClusterID?
  ) throws(CommandFailure) -> [Endpoint] {
    var rejected: [Endpoint] = []
    for vip in vips {
      guard let holder = clusterAt(vip) else {
        // Keep an unresponsive VIP if there is no other endpoint, so that the command reports the
        // connection error.
        if !nodes.isEmpty { rejected.append(vip) }
        continue
      }
      guard !nodes.contains(where: { clusterAt($0) == holder }) else { continue }
      guard let own = nodes.compactMap(clusterAt).first ?? clusterOnDisk(listeningAt: vip) else {
        if !nodes.isEmpty { rejected.append(vip) }
        continue
      }
      guard own != holder else { continue }
      let problem =
        "the VIP \(vip) is held by \(holder.fullName), but this machine's node is in "
        + own.fullName
      guard !nodes.isEmpty else {
        throw CommandFailure("\(problem); specify the node's own address with --endpoints")
      }
      warn("\(problem); not using the VIP (see kvctl status)")
      rejected.append(vip)
    }
    return endpoints.filter { !rejected.contains($0) }
  }

  /// Reads the local node's cluster ID from disk. Used when the node cannot be asked, because it
  /// does not respond or because it listens for clients on another port.
  private func clusterOnDisk(listeningAt vip: Endpoint) -> ClusterID? {
    let own = nodes.isEmpty ? [vip] : nodes
    let inodes = sockets.filter { socket in own.contains { socket.serves($0) } }.map(\.inode)
    guard !inodes.isEmpty, let data = PortOwner.kvnode(of: inodes) else { return nil }
    return try? LogContents.identity(PosixFileSystem(root: data, access: .readOnly)).cluster
  }
}

extension TCPListener {
  fileprivate func serves(_ endpoint: Endpoint) -> Bool {
    IPAddress(endpoint.host).map { serves($0, endpoint.port) } ?? false
  }
}
