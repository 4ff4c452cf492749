internal import NetworkTypes

/// The host and port at which a node, or the cluster's virtual IP, accepts clients.
public struct Endpoint: Hashable, Sendable, CustomStringConvertible {
  /// A name, an IPv4 address, or an IPv6 address without brackets.
  public let host: String
  public let port: UInt16
  /// Whether the connection is encrypted; see `ClientConfiguration.encryption`.
  public var isSecure = false

  public init(host: String, port: UInt16) {
    self.host = host
    self.port = port
  }

  /// Parses `host:port` or `[IPv6]:port`, with an optional `http://` or `https://` prefix. Returns
  /// nil for any other text.
  public init?(_ text: some StringProtocol) {
    var rest = Substring(text)
    let isSecure = rest.hasPrefix("https://")
    if isSecure || rest.hasPrefix("http://") { rest = rest.dropFirst(isSecure ? 8 : 7) }
    if rest.hasSuffix("/") { rest = rest.dropLast() }
    guard let address = HostPort(rest) else { return nil }
    self.init(host: address.host, port: address.port)
    self.isSecure = isSecure
  }

  /// Returns this endpoint with the TLS setting of `other`.
  package func secured(as other: Endpoint) -> Endpoint {
    var copy = self
    copy.isSecure = other.isSecure
    return copy
  }

  /// Whether the host is a loopback or wildcard address.
  package var isLocal: Bool {
    IPAddress(host).map { $0.isLoopback || $0.isUnspecified } ?? (host == "localhost")
  }

  public var description: String { HostPort(host: host, port: port).description }

  /// The default endpoints: the virtual IP of a local cluster, then its nodes.
  public static let localCluster = [
    Endpoint(host: "127.0.0.100", port: 7379), Endpoint(host: "127.0.0.1", port: 7381),
    Endpoint(host: "127.0.0.1", port: 7382), Endpoint(host: "127.0.0.1", port: 7383),
  ]
}
