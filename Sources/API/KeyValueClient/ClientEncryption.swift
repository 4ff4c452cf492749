/// A client's TLS settings: the trusted CA and an optional client certificate.
public struct ClientEncryption: Hashable, Sendable {
  /// The PEM certificate of the CA that signs node certificates. If nil, the system trust store is
  /// used.
  public var authority: String?
  /// The PEM client certificate for mutual TLS. `key` is its private key.
  public var certificate: String?
  public var key: String?
  /// Overrides the endpoint's host name for SNI and for verifying the server's certificate.
  package var serverName: String?

  public init(authority: String? = nil, certificate: String? = nil, key: String? = nil) {
    self.authority = authority
    self.certificate = certificate
    self.key = key
  }
}
