internal import NetworkTypes

/// A peer's `host:port` from the membership. An IPv6 address is written in brackets.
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
