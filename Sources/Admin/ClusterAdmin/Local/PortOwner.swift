internal import Glibc
internal import KeyValueClient
internal import NIOCore
internal import NetworkTypes
internal import PosixStorage

/// The process that listens at an address.
package struct PortOwner: Equatable {
  let pid: Int32
  let program: String
  /// The data directory that the process has locked, if it is a kvnode.
  let directory: String?

  var description: String {
    "process \(pid) (\(program))" + (directory.map { " on \($0)" } ?? "")
  }

  /// Describes the process that listens at `endpoint`. Returns nil if the port is free. Also
  /// returns nil if a test bind fails for a reason other than the port being in use; kvnode reports
  /// such errors itself.
  static func describeListener(at endpoint: Endpoint, dialer: Dialer) async -> String? {
    guard let socketAddress = SocketAddress(preferringLocal: endpoint.host, port: endpoint.port),
      bindError(socketAddress) == EADDRINUSE
    else { return nil }
    let sockets = TCPListener.all().filter { socket in
      socketAddress.ip.map { socket.serves($0, endpoint.port) } ?? false
    }
    if let owner = PortOwner(of: sockets.map(\.inode)) { return owner.description }
    // The listening process was not found in /proc, so it runs in another container or as another
    // user. Send it a status request to find out whether it is a kvnode.
    let client = dialer.client(endpoint, within: .milliseconds(500))
    guard let node = try? await client.node() else { return "another program" }
    let cluster = node.cluster.map { "cluster \($0)" } ?? "no cluster yet"
    return "node \(node.id) of \(cluster), which reports PID \(node.pid)"
  }

  /// Tries bind(2) with kvnode's socket options, and returns the errno if it fails.
  static func bindError(_ socketAddress: SocketAddress) -> Int32? {
    let family = socketAddress.protocol == .inet6 ? AF_INET6 : AF_INET
    let descriptor = socket(family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return errno == EAFNOSUPPORT ? errno : nil }
    defer { close(descriptor) }
    var yes: Int32 = 1
    setsockopt(
      descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout.size(ofValue: yes)))
    return socketAddress.withSockAddr { address, length in
      bind(descriptor, address, socklen_t(length)) == 0 ? nil : errno
    }
  }

  /// The data directory of the kvnode that has one of these sockets open; nil when none can be
  /// seen.
  package static func kvnode(of inodes: [UInt64]) -> String? {
    PortOwner(of: inodes, program: "kvnode")?.directory
  }

  /// Finds the process that has one of these sockets open; nil if none is visible.
  /// - Parameter program: restricts the search to processes with this name, which is faster.
  private init?(of inodes: [UInt64], program only: String? = nil) {
    let wanted = Set(inodes.map { "socket:[\($0)]" })
    for pid in Self.names(in: "/proc").compactMap({ Int32($0) }) {
      if let only, ProcFileReader.lines("/proc/\(pid)/comm").first.map(String.init) != only {
        continue
      }
      // Scan descriptors lazily in ascending order: kvnode opens its listeners and lock file first,
      // and a busy node has thousands of other descriptors.
      let files = Self.names(in: "/proc/\(pid)/fd").compactMap { Int($0) }.sorted().lazy.compactMap
      {
        Self.link("/proc/\(pid)/fd/\($0)")
      }
      guard files.contains(where: wanted.contains) else { continue }
      self.pid = pid
      program = ProcFileReader.lines("/proc/\(pid)/comm").first.map(String.init) ?? "?"
      directory = files.first { $0.hasSuffix("/lock") }.map { String($0.dropLast(5)) }
      return
    }
    return nil
  }

  private static func names(in directory: String) -> [String] {
    (try? PosixFileSystem(root: directory, access: .readOnly).list("")) ?? []
  }

  private static func link(_ path: String) -> String? {
    var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
    let length = readlink(path, &buffer, buffer.count)
    return length > 0 ? String(decoding: buffer[..<length], as: UTF8.self) : nil
  }
}
