package import AdminSupport
internal import Glibc
package import KeyValueClient
internal import NetworkTypes
internal import SystemPackage

/// Finds this machine's cluster, for a command that names none: the installed node's, or else the
/// caller's local cluster. Any user can listen on Quoin's ports, so a socket's owner counts too.
package struct MachineCluster {
  struct Node {
    let endpoint: Endpoint
    let vips: [Endpoint]
    let data: String
  }

  package let sockets: [ListeningSocket]
  let installed: Node?
  /// Whether there is a configuration file, even one that cannot be read.
  let isInstalled: Bool
  let caller: uid_t
  /// The users that the installed node may run as.
  let nodeUsers: [uid_t]

  /// The installed node's data directory.
  package var data: String? { installed?.data }

  /// The endpoints never mix two clusters, because a write could fail over to the wrong one.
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
        "this machine's node is not running, and \(InstalledNode.configuration) cannot be read; "
          + "see kvctl doctor, or specify --endpoints", status: .unavailable)
    }
    // Nothing listens at a node's endpoint while it restarts.
    let wanted = installed.map { [$0.endpoint] } ?? local
    let foreign = wanted.flatMap { endpoint in
      listeners(at: endpoint).filter { $0.user != caller }.map { (endpoint, $0.user) }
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
    return sockets.filter { socket in
      guard socket.port == port, nodeUsers.contains(socket.user) || socket.user == caller else {
        return false
      }
      let address = socket.address
      if let own { return address == own || address.isUnspecified || vips.contains(address) }
      // Local clusters use the other IPv4 loopback addresses as VIPs.
      return !address.isLoopback || address == IPAddress("127.0.0.1") || address.family == .v6
    }.map { Endpoint(host: $0.address.isUnspecified ? "127.0.0.1" : "\($0.address)", port: port) }
  }

  private func listeners(at endpoint: Endpoint) -> [ListeningSocket] {
    Dialer.sockets(sockets, at: endpoint)
  }
}

extension MachineCluster {
  package init() {
    let location =
      InstalledNode.location ?? InstalledNode.findReplica().map { (Endpoint($0.client), $0.data) }
    // Other users cannot see the data directory, but only its parent.
    let directories = location.map { [$0.data, FilePath($0.data).removingLastComponent().string] }
    let owners = (directories ?? []).compactMap { path in
      var status = stat()
      return stat(path, &status) == 0 ? status.st_uid : nil
    }
    self.init(
      sockets: ListeningSocket.all(),
      installed: location.map {
        Node(endpoint: $0.endpoint, vips: InstalledNode.vips, data: $0.data)
      },
      isInstalled: access(InstalledNode.configuration, F_OK) == 0 || errno == EACCES,
      caller: geteuid(),
      nodeUsers: [0, owners.first, getpwnam("quoin")?.pointee.pw_uid].compactMap(\.self))
  }
}
