/// A client certificate that the cluster has issued to a user, and its private key, both as PEM.
public struct UserCertificate: Hashable, Sendable {
  public let certificate: String
  public let key: String
  /// The certificate's expiry, in milliseconds since the Unix epoch.
  public let expiry: UInt64

  package init(certificate: String, key: String, expiry: UInt64) {
    (self.certificate, self.key, self.expiry) = (certificate, key, expiry)
  }
}
