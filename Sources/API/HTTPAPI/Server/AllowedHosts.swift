internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// Validates the Host and Origin headers to prevent cross-site requests and DNS rebinding.
///
/// Any web page can post a form to 127.0.0.1, or point its own DNS name there so that the browser
/// treats the node as same-origin. The Host or Origin header reveals such requests.
package struct AllowedHosts: Sendable {
  private let names: Set<String>
  /// Whether non-loopback listeners also validate the host name.
  private let enforceOnAllListeners: Bool

  /// - Parameter names: The names allowed in addition to IP addresses and `localhost`.
  package init(_ names: [String] = [], enforceOnAllListeners: Bool = false) {
    self.names = Set(names.map { $0.lowercased() })
    self.enforceOnAllListeners = enforceOnAllListeners
  }

  /// Returns whether host names are validated for every client of a listener bound to `address`.
  func isEnforced(on address: SocketAddress) -> Bool {
    enforceOnAllListeners || address.isLoopback
  }

  func check(_ host: URIAuthority?) throws(HTTPRejection) {
    if let name = host?.name, !isAllowed(name) {
      let remedy = "use its IP address or localhost, or add the name to http.names in node.yaml"
      throw HTTPRejection(
        .badRequest("'\(name.prefix(80))' is not an allowed host name of this node: \(remedy)"),
        status: 403)
    }
  }

  /// Rejects a request from another origin's page, unless the user follows a link.
  static func checkOrigin(
    _ host: URIAuthority?, _ origin: URIAuthority?, _ browser: BrowserHints, _ method: RequestMethod
  ) throws(HTTPRejection) {
    // Trust `Sec-Fetch-Site: same-origin`, which is right even if a proxy rewrites the Host header.
    let matches = origin == nil || origin == host || browser.contains(.sameOrigin)
    let isLink = method == .get && browser.contains(.topLevel)
    guard matches, !browser.contains(.crossOrigin) || isLink else {
      throw HTTPRejection(
        .badRequest(
          "cross-origin requests are not allowed: the page's origin must match the Host header"),
        status: 403)
    }
  }

  private func isAllowed(_ name: String) -> Bool {
    name == "localhost" || name.hasSuffix(".localhost") || names.contains(name)
  }
}
