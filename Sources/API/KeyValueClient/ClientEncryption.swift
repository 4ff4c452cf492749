/// Whom a client trusts where connections are encrypted, and how it says who it is.
public struct ClientEncryption: Hashable, Sendable {
  /// Who must have signed the certificates of nodes, in PEM; nil: anybody whom this machine trusts.
  public var authority: String?
  /// The certificate that this client shows when it is asked, in PEM, and its key.
  public var certificate: String?
  public var key: String?
  /// The name to ask nodes for (SNI) and to accept in their certificates, in place of the host's.
  package var serverName: String?

  public init(authority: String? = nil, certificate: String? = nil, key: String? = nil) {
    self.authority = authority
    self.certificate = certificate
    self.key = key
  }
}
