internal import NetworkTypes

/// `host:port`, as it stands in a membership; an IPv6 address stands in brackets.
package struct PeerAddress: Hashable, Sendable {
  package let host: String
  package let port: Int

  /// Nil when `text` has no host, or no port from 0 to 65535.
  package init?(_ text: String) {
    guard let address = HostPort(text, allowing: [.portZero, .anyCharacters]) else { return nil }
    host = address.host
    port = Int(address.port)
  }
}
