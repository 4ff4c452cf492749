internal import Glibc
package import NetworkTypes
internal import PosixStorage

/// A TCP socket of this machine that waits for connections (/proc/net/tcp in proc(5)).
package struct ListeningSocket: Equatable {
  package let address: IPAddress
  package let port: UInt16
  package let inode: UInt64

  /// All of this network namespace; none when /proc does not tell.
  package static func all() -> [ListeningSocket] {
    ["/proc/net/tcp", "/proc/net/tcp6"].flatMap { path in
      // Those that listen come first, and a busy node has thousands of others.
      ProcessFile.lines(path) { ListeningSocket(line: $0) != nil }.compactMap(Self.init(line:))
    }
  }

  /// One line of that table; nil when its socket does not listen.
  init?(line: Substring) {
    let words = line.split(separator: " ")
    guard words.count > 9, words[3] == "0A", let inode = UInt64(words[9]) else { return nil }
    let sides = words[1].split(separator: ":")
    guard sides.count == 2, let port = UInt16(sides[1], radix: 16),
      let address = Self.address(sides[0])
    else { return nil }
    self.address = address
    self.port = port
    self.inode = inode
  }

  /// Whether a connection to that address and port reaches this socket.
  package func serves(_ place: IPAddress, _ port: UInt16) -> Bool {
    guard port == self.port else { return false }
    return address == place
      || address.isUnspecified && (address.family == place.family || address.family == .v6)
  }

  /// Words of four bytes in the host's order, as hexadecimal digits.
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
