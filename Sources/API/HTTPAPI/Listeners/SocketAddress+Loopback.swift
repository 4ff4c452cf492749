internal import NIOCore

extension SocketAddress {
  /// Whether only this host can reach the address.
  var isLoopback: Bool {
    guard let text = ipAddress else { return true }
    return text == "::1" || ["127.", "::ffff:127."].contains { text.hasPrefix($0) }
  }
}
