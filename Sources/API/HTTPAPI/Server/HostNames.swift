internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// The names under which a node may be asked.
///
/// Any web page can send a form to 127.0.0.1, and whoever owns a name can point it there: a browser
/// then takes the node for the page's own server. Such requests tell on themselves, by the name
/// that they were sent to or by the page that they come from. Whoever can reach a node on a network
/// needs no browser for it, so there any name will do, unless the node was told its names.
package struct HostNames: Sendable {
  private let names: Set<String>
  /// Whether listeners on a network ask, too.
  private let holdOnNetworks: Bool

  /// - Parameter names: beside addresses and `localhost`.
  package init(_ names: [String] = [], holdOnNetworks: Bool = false) {
    self.names = Set(names.map { $0.lowercased() })
    self.holdOnNetworks = holdOnNetworks
  }

  /// Whether requests that come through `address` are held to the names.
  func hold(on address: SocketAddress) -> Bool {
    guard !holdOnNetworks, let text = address.ipAddress else { return true }
    return text == "::1" || ["127.", "::ffff:127."].contains { text.hasPrefix($0) }
  }

  /// - Parameter origin: the page for which a browser asks; nil when no browser does.
  func check(_ host: Authority?, _ origin: Authority?) throws(Refusal) {
    if let name = host?.name, !isOwn(name) {
      let remedy = "use its IP address or localhost, or add the name to http.names in node.yaml"
      throw Refusal(
        .badRequest("'\(name.prefix(80))' is not an allowed host name of this node: \(remedy)"),
        status: 403)
    }
    try Self.checkOrigin(host, origin)
  }

  /// A page of another server would come with the password that the browser knows.
  static func checkOrigin(_ host: Authority?, _ origin: Authority?) throws(Refusal) {
    guard origin == nil || origin == host else {
      throw Refusal(
        .badRequest(
          "cross-origin requests are not allowed: the Origin header must match the Host header"),
        status: 403)
    }
  }

  private func isOwn(_ name: String) -> Bool {
    name == "localhost" || name.hasSuffix(".localhost") || names.contains(name)
  }
}
