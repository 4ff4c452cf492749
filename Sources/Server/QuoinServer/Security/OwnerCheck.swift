import Glibc
import LinuxNetwork
import NIOCore
import NetworkTypes
import NodeConfig

/// Enforces `listen.users: owner` by asking the kernel whose socket is at the other end of a
/// connection (decision 93).
struct OwnerCheck: Sendable {
  private let users: Set<UInt32>

  /// Nil if the node serves everyone.
  init?(_ configuration: NodeConfiguration) {
    guard configuration.users == .owner else { return nil }
    var status = stat()
    var users: Set<UInt32> = [0, geteuid()]
    if stat(configuration.data, &status) == 0 { users.insert(status.st_uid) }
    // In a user namespace, all users that it does not map appear as one (user_namespaces(7)).
    if let map = KernelFile.read("/proc/self/uid_map"),
      map.split(whereSeparator: \.isWhitespace).last != "4294967295"
    {
      let overflow = KernelFile.read("/proc/sys/kernel/overflowuid")?.dropLast()
      users.remove(overflow.flatMap { UInt32($0) } ?? 65534)
    }
    self.users = users
  }

  /// Why the connection must not be used, or nil if it may be.
  func rejection(of channel: any Channel) -> String? {
    let cause: String
    do {
      let user = try Self.flow(of: channel).flatMap(TCPConnections.remoteUser)
      if let user, users.contains(user) { return nil }
      cause = user.map { "belongs to user \($0)" } ?? "is closed, or on another machine"
    } catch {
      cause = "cannot be identified (\(error))"
    }
    return "this node serves only its owner and root, and the connection's other end \(cause); "
      + "to serve everyone, set listen.users to all in each node.yaml and restart the nodes"
  }

  private static func flow(of channel: any Channel) -> Flow? {
    func parts(_ address: SocketAddress?) -> (IPAddress, UInt16)? {
      guard let host = address?.ipAddress.flatMap({ IPAddress($0) }), let port = address?.port
      else { return nil }
      return (host, UInt16(port))
    }
    guard let local = parts(channel.localAddress), let remote = parts(channel.remoteAddress),
      local.0.family == remote.0.family
    else { return nil }
    return Flow(local: local.0, localPort: local.1, remote: remote.0, remotePort: remote.1)
  }
}
