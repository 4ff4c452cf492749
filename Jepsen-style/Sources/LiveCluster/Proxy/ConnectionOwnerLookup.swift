internal import Glibc
internal import RaftTypes

/// Identifies which node opened a TLS connection to the proxy. The proxy cannot read the node ID
/// from the encrypted hello message, so it searches the harness's descendant processes for the
/// owner of the remote socket.
enum ConnectionOwnerLookup {
  /// Returns the node that opened the connection `accepted`, or nil if its process has exited.
  static func node(_ accepted: Int32) -> NodeID? {
    guard let own = address(of: accepted, getsockname),
      let peer = address(of: accepted, getpeername),
      let inode = inode(local: peer, remote: own)
    else { return nil }
    let owner = descendants(of: "\(getpid())").first { pid in
      Directory.names(in: "/proc/\(pid)/fd").contains {
        target(of: "/proc/\(pid)/fd/\($0)") == inode
      }
    }
    // Derive the node ID from the name of the configuration file, such as `…/n2.yaml` or
    // `…/n2-clone.yaml`, which is kvnode's last argument.
    let file = owner.flatMap { TextFile.read("/proc/\($0)/cmdline").split(separator: "/").last }
    return file.flatMap { UInt64($0.dropFirst().prefix(while: \.isNumber)) }.map { NodeID($0) }
  }

  private static func address(
    of socket: Int32,
    _ lookUp: (Int32, UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>?) -> Int32
  ) -> sockaddr_in? {
    var (address, size) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
    let code = withUnsafeMutablePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { lookUp(socket, $0, &size) }
    }
    return code == 0 ? address : nil
  }

  /// Returns the inode of one TCP socket, using sock_diag(7). Reading all of /proc/net/tcp instead
  /// is so slow on a busy machine that nodes waiting for a handshake time out and reconnect.
  private static func inode(local: sockaddr_in, remote: sockaddr_in) -> String? {
    let (sockDiag, byFamily, isRequest): (Int32, UInt32, UInt32) = (4, 20, 1)
    let netlink = socket(AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), sockDiag)
    guard netlink >= 0 else { return nil }
    defer { close(netlink) }
    // Build the netlink request: an `nlmsghdr` followed by an `inet_diag_req_v2`, as little-endian
    // 32-bit words.
    let header: [UInt32] = [72, byFamily | isRequest << 16, 0, 0]
    let filter: [UInt32] = [UInt32(AF_INET) | UInt32(IPPROTO_TCP) << 8, .max]
    let ports = UInt32(local.sin_port) | UInt32(remote.sin_port) << 16
    let id: [UInt32] = [
      ports, local.sin_addr.s_addr, 0, 0, 0, remote.sin_addr.s_addr, 0, 0, 0, 0, .max, .max,
    ]
    // The inode is the last word of the inet_diag_msg.
    var response = [UInt32](repeating: 0, count: 22)
    guard send(netlink, header + filter + id, 72, 0) == 72,
      recv(netlink, &response, 88, Int32(MSG_DONTWAIT)) == 88, response[1] & 0xffff == byFamily,
      response[21] != 0
    else { return nil }
    return "socket:[\(response[21])]"
  }

  private static func descendants(of pid: String) -> [String] {
    let children = Directory.names(in: "/proc/\(pid)/task").flatMap { thread in
      TextFile.read("/proc/\(pid)/task/\(thread)/children").split(separator: " ").map(String.init)
    }
    return children + children.flatMap(descendants)
  }

  private static func target(of link: String) -> String {
    var buffer = [UInt8](repeating: 0, count: 64)
    let length = readlink(link, &buffer, buffer.count)
    return String(decoding: buffer[..<max(0, length)], as: UTF8.self)
  }
}
