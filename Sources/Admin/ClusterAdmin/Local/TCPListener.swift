internal import Glibc
package import NetworkTypes
internal import PosixStorage

/// A TCP socket of this machine that waits for connections (/proc/net/tcp in proc(5)).
package struct TCPListener: Equatable {
  package let address: IPAddress
  package let port: UInt16
  package let inode: UInt64
  /// The ID of the user who opened it.
  let user: UInt32

  /// All listening sockets in this network namespace. Empty if /proc is unreadable.
  package static func all() -> [TCPListener] {
    ["/proc/net/tcp", "/proc/net/tcp6"].flatMap { path in
      // Stop reading at the first socket that is not listening. The file lists listening sockets
      // first, and a busy node has thousands of other sockets.
      ProcFileReader.lines(path) { TCPListener(line: $0) != nil }.compactMap(Self.init(line:))
    }
  }

  init(address: IPAddress, port: UInt16, inode: UInt64, user: UInt32 = 0) {
    (self.address, self.port, self.inode, self.user) = (address, port, inode, user)
  }

  /// Parses a line of /proc/net/tcp. Returns nil unless the socket is listening.
  init?(line: Substring) {
    let fields = line.split(separator: " ")
    guard fields.count > 9, fields[3] == "0A", let user = UInt32(fields[7]),
      let inode = UInt64(fields[9])
    else { return nil }
    let sides = fields[1].split(separator: ":")
    guard sides.count == 2, let port = UInt16(sides[1], radix: 16),
      let address = Self.address(sides[0])
    else { return nil }
    self.init(address: address, port: port, inode: inode, user: user)
  }

  /// Whether a connection to that address and port reaches this socket.
  package func serves(_ destination: IPAddress, _ port: UInt16) -> Bool {
    guard port == self.port else { return false }
    return address == destination
      || address.isUnspecified && (address.family == destination.family || address.family == .v6)
  }

  /// Parses an address written as hexadecimal 32-bit words in host byte order.
  private static func address(_ text: Substring) -> IPAddress? {
    var bytes: [UInt8] = []
    var rest = text
    while !rest.isEmpty {
      guard let word = UInt32(rest.prefix(8), radix: 16) else { return nil }
      withUnsafeBytes(of: word) { bytes += $0 }
      rest = rest.dropFirst(8)
    }
    return IPAddress(bytes: bytes)
  }
}
