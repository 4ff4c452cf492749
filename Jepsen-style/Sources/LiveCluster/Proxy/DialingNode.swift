internal import Glibc
internal import RaftTypes

/// Finds out which node has opened a connection to the proxy, where TLS hides its hello: by the
/// descendant of this process that owns the other end.
enum DialingNode {
  /// Nil if that process is gone.
  static func of(_ accepted: Int32) -> NodeID? {
    guard let own = address(of: accepted, getsockname),
      let peer = address(of: accepted, getpeername),
      let inode = inode(local: peer, remote: own)
    else { return nil }
    let owner = descendants(of: "\(getpid())").first { pid in
      Folder.names(in: "/proc/\(pid)/fd").contains { target(of: "/proc/\(pid)/fd/\($0)") == inode }
    }
    // Its last argument is the configuration file, such as `…/n2.yaml` or `…/n2-clone.yaml`.
    let file = owner.flatMap { TextFile.read("/proc/\($0)/cmdline").split(separator: "/").last }
    return file.flatMap { UInt64($0.dropFirst().prefix(while: \.isNumber)) }.map { NodeID($0) }
  }

  /// As /proc/net/tcp writes it, but without leading zeros.
  private static func address(
    of socket: Int32,
    _ lookUp: (Int32, UnsafeMutablePointer<sockaddr>?, UnsafeMutablePointer<socklen_t>?) -> Int32
  ) -> [UInt32?]? {
    var (address, size) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
    let code = withUnsafeMutablePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { lookUp(socket, $0, &size) }
    }
    return code == 0 ? [address.sin_addr.s_addr, UInt32(address.sin_port.bigEndian)] : nil
  }

  private static func inode(local: [UInt32?], remote: [UInt32?]) -> String? {
    let parse = { (field: ArraySlice<UInt8>) in
      field.split(separator: UInt8(ascii: ":")).map {
        UInt32(String(decoding: $0, as: UTF8.self), radix: 16)
      }
    }
    for line in TextFile.bytes(of: "/proc/net/tcp").split(separator: UInt8(ascii: "\n")) {
      let fields = line.split(separator: UInt8(ascii: " "))
      guard fields.count > 9, parse(fields[1]) == local, parse(fields[2]) == remote else {
        continue
      }
      return "socket:[\(String(decoding: fields[9], as: UTF8.self))]"
    }
    return nil
  }

  private static func descendants(of pid: String) -> [String] {
    let children = Folder.names(in: "/proc/\(pid)/task").flatMap { thread in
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
