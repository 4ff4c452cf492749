internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// Validates the Host and Origin headers to prevent cross-site requests and DNS rebinding.
///
/// Any web page can post a form to 127.0.0.1, or point its own DNS name there so that the browser
/// treats the node as same-origin. The Host or Origin header reveals such requests.
///
/// A non-loopback listener accepts any host name unless allowed names are configured, because an
/// attacker who can reach it can connect directly, without a victim's browser.
package struct AllowedHosts: Sendable {
  private let names: Set<String>
  /// Whether non-loopback listeners also validate the host name.
  private let enforceOnAllListeners: Bool

  /// - Parameter names: The names allowed in addition to IP addresses and `localhost`.
  package init(_ names: [String] = [], enforceOnAllListeners: Bool = false) {
    self.names = Set(names.map { $0.lowercased() })
    self.enforceOnAllListeners = enforceOnAllListeners
  }

  /// Returns whether host names are validated on a listener bound to `address`.
  func isEnforced(on address: SocketAddress) -> Bool {
    enforceOnAllListeners || address.isLoopback
  }

  /// - Parameter origin: The Origin header, or nil for a non-browser client.
  func check(_ host: URIAuthority?, _ origin: URIAuthority?) throws(HTTPRejection) {
    if let name = host?.name, !isAllowed(name) {
      let remedy = "use its IP address or localhost, or add the name to http.names in node.yaml"
      throw HTTPRejection(
        .badRequest("'\(name.prefix(80))' is not an allowed host name of this node: \(remedy)"),
        status: 403)
    }
    try Self.checkOrigin(host, origin)
  }

  /// Rejects cross-origin requests, to which a browser would attach its cached credentials.
  static func checkOrigin(_ host: URIAuthority?, _ origin: URIAuthority?) throws(HTTPRejection) {
    guard origin == nil || origin == host else {
      throw HTTPRejection(
        .badRequest(
          "cross-origin requests are not allowed: the Origin header must match the Host header"),
        status: 403)
    }
  }

  private func isAllowed(_ name: String) -> Bool {
    name == "localhost" || name.hasSuffix(".localhost") || names.contains(name)
  }
}
