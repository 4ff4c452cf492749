/// A host and a TCP port, written as `host:port` or `[IPv6]:port`.
package struct HostPort: Hashable, Sendable, CustomStringConvertible {
  /// Nonstandard forms that a caller can choose to accept.
  package struct ParseOptions: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// An IPv6 address without brackets, as in `::1:7379`. The last colon starts the port.
    package static let unbracketedIPv6 = ParseOptions(rawValue: 1)
    /// Accepts host names that contain slashes, spaces or characters outside printable ASCII.
    package static let anyCharacters = ParseOptions(rawValue: 2)
    /// Accepts port 0, which makes the kernel choose a free port for a listener.
    package static let portZero = ParseOptions(rawValue: 4)
  }

  /// Identifies which part of a `host:port` string is missing or invalid.
  package enum ParseError: Error {
    case host, port
  }

  /// A name or an IP address, without brackets.
  package let host: String
  package let port: UInt16

  package init(host: String, port: UInt16) {
    self.host = host
    self.port = port
  }

  package init(parsing text: some StringProtocol, allowing: ParseOptions = []) throws(ParseError) {
    guard let colon = text.lastIndex(of: ":"),
      let port = UInt16(text[text.index(after: colon)...]), port > 0 || allowing.contains(.portZero)
    else { throw .port }
    var host = text[..<colon]
    if host.first == "[", host.last == "]" {
      host = host.dropFirst().dropLast()
    } else if host.contains(":"), !allowing.contains(.unbracketedIPv6) {
      throw .host
    }
    let isPlain = host.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "/") }
    guard !host.isEmpty, isPlain || allowing.contains(.anyCharacters) else { throw .host }
    self.init(host: String(host), port: port)
  }

  package init?(_ text: some StringProtocol, allowing: ParseOptions = []) {
    guard let parsed = try? HostPort(parsing: text, allowing: allowing) else { return nil }
    self = parsed
  }

  /// The same port on another host, if one is given.
  package func at(_ other: String?) -> HostPort { HostPort(host: other ?? host, port: port) }

  /// Whether the host has at most 253 bytes, the length of the longest DNS name.
  package var fitsDNS: Bool { host.utf8.count <= 253 }

  package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
