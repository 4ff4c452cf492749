package import AdminSupport
internal import Glibc
package import KeyValueClient
internal import NetworkTypes
internal import NodeConfig
internal import SystemPackage

/// Finds the default cluster for a command without endpoints: the installed node's, or else the
/// caller's local cluster. Checks who owns each socket, because any user can bind Quoin's ports.
package struct MachineCluster {
  struct Node {
    let endpoint: Endpoint
    let vips: [Endpoint]
    let data: String?
    /// The user who owns its data, if that is known.
    var owner: uid_t?
  }

  package let sockets: [TCPListener]
  let installed: Node?
  /// Whether there is a configuration file, even one that cannot be read.
  let isInstalled: Bool
  let caller: uid_t
  /// The users that the installed node may run as.
  let nodeUsers: [uid_t]

  /// The installed node's data directory.
  package var data: String? { installed?.data }

  /// Returns the endpoints of only one cluster, so that a write cannot fail over to another.
  package func endpoints() throws(CommandFailure) -> [Endpoint] {
    let local = Endpoint.localCluster
    let hasLocal = local.contains { endpoint in
      listeners(at: endpoint).contains {
        $0.user == caller && (!$0.address.isUnspecified || $0.port != 7379)
      }
    }
    let nodes = nodeEndpoints
    if !nodes.isEmpty, isInstalled || !hasLocal { return nodes }
    guard installed != nil || !isInstalled else {
      throw CommandFailure(
        "no node of this machine was found, and \(InstalledNode.configuration) cannot be read; "
          + "see kvctl doctor, or specify --endpoints", status: .unavailable)
    }
    // Nothing listens at a node's endpoint while it restarts.
    let wanted = installed.map { [$0.endpoint] } ?? local
    let foreign = wanted.flatMap { endpoint in
      listeners(at: endpoint).filter {
        $0.user != caller && !(isInstalled && nodeUsers.contains($0.user))
      }.map { (endpoint, $0.user) }
    }
    guard let (endpoint, user) = foreign.first else { return wanted }
    if hasLocal, !isInstalled { return local.filter { own in !foreign.contains { $0.0 == own } } }
    let name = getpwuid(user).map { String(cString: $0.pointee.pw_name) } ?? "\(user)"
    throw CommandFailure(
      "the server at \(endpoint) belongs to the user \(name); to use it, specify --endpoints",
      status: .unavailable)
  }

  /// Where this machine's node listens: at its own address, and at the VIP.
  private var nodeEndpoints: [Endpoint] {
    let port = installed?.endpoint.port ?? 7379
    let own = installed.flatMap { IPAddress($0.endpoint.host) }
    let vips = installed?.vips.compactMap { IPAddress($0.host) } ?? []
    var found = sockets.filter { socket in
      guard socket.port == port, nodeUsers.contains(socket.user) || socket.user == caller else {
        return false
      }
      let address = socket.address
      if let own { return address == own || address.isUnspecified || vips.contains(address) }
      // Local clusters use the other IPv4 loopback addresses as VIPs.
      return !address.isLoopback || address == IPAddress("127.0.0.1") || address.family == .v6
    }
    if found.isEmpty, let installed {
      // A flag or environment variable may override the address in node.yaml, so match by owner.
      found = sockets.filter { socket in
        guard [port, 7379].contains(socket.port) else { return false }
        return socket.user != 0 && socket.user == installed.owner
          || installed.data != nil && PortOwner.kvnode(of: [socket.inode]) == installed.data
      }
    }
    return found.map {
      Endpoint(host: $0.address.isUnspecified ? "127.0.0.1" : "\($0.address)", port: $0.port)
    }
  }

  private func listeners(at endpoint: Endpoint) -> [TCPListener] {
    Dialer.sockets(sockets, at: endpoint)
  }
}

extension MachineCluster {
  package init() {
    let (file, replica) = (InstalledNode.find(), InstalledNode.findReplica())
    let data = file?.data ?? replica?.data
    // Other users cannot see the data directory, but only its parent.
    let directories = data.map { [$0, FilePath($0).removingLastComponent().string] } ?? []
    let owner = directories.compactMap { path in
      var status = stat()
      return stat(path, &status) == 0 ? status.st_uid : nil
    }.first
    self.init(
      sockets: TCPListener.all(),
      installed: (file?.client ?? replica?.client).map {
        Node(endpoint: Endpoint($0), vips: InstalledNode.vips, data: data, owner: owner)
      },
      isInstalled: access(InstalledNode.configuration, F_OK) == 0 || errno == EACCES,
      caller: geteuid(),
      nodeUsers: [0, owner, getpwnam("quoin")?.pointee.pw_uid].compactMap(\.self))
  }
}
