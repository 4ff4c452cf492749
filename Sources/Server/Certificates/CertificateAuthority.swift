internal import Crypto
package import FoundationEssentials
internal import SwiftASN1
internal import X509

/// The cluster's CA, which issues node and user certificates and is their only trust root.
package struct CertificateAuthority: Sendable {
  let certificate: Certificate
  let key: P256.Signing.PrivateKey

  /// A DNS name included in every node certificate. A client that sends it as SNI is served the
  /// node certificate, and may authenticate with a client certificate from the cluster's CA,
  /// regardless of the node's `tls` settings.
  package static let clusterName = "cluster.quoin.invalid"

  init(_ certificate: Certificate, key: P256.Signing.PrivateKey) throws(CertificateManagementError)
  {
    guard certificate.publicKey == Certificate.PublicKey(key.publicKey) else {
      throw CertificateManagementError("the CA's key does not match its certificate")
    }
    self.certificate = certificate
    self.key = key
  }

  /// Generates a new self-signed CA.
  package init(at now: Date) throws(CertificateManagementError) {
    let key = P256.Signing.PrivateKey()
    self.key = key
    certificate = try CertificateManagementError.withContext("cannot create a CA") {
      let name = try DistinguishedName {
        OrganizationName("quoin")
        CommonName("cluster authority \(Self.randomSuffix())")
      }
      return try Certificate(
        version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey),
        notValidBefore: Limits.validityStart, notValidAfter: now + Limits.caValidity,
        issuer: name, subject: name,
        extensions: Certificate.Extensions {
          Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
          Critical(KeyUsage(keyCertSign: true, cRLSign: true))
          SubjectKeyIdentifier(hash: .init(key.publicKey))
        }, issuerPrivateKey: .init(key))
    }
  }

  // Returns a random suffix for the CA's name, so that different clusters have different CA names.
  private static func randomSuffix() -> String {
    var random = SystemRandomNumberGenerator()
    return String(random.next() as UInt32, radix: 16)
  }

  /// Issues a certificate with a new key.
  /// - Parameters:
  ///   - hosts: the subject alternative names.
  ///   - validity: in seconds. The default is that of node certificates.
  ///   - start: by default, so early that no clock is behind it.
  package func issue(
    to identity: CertificateIdentity, hosts: [String] = [], at now: Date,
    validity: TimeInterval? = nil, validFrom start: Date? = nil
  ) throws(CertificateManagementError) -> CertificateKeyPair {
    let leafKey = P256.Signing.PrivateKey()
    let expiry = min(now + (validity ?? Limits.nodeValidity), certificate.notValidAfter)
    return try CertificateManagementError.withContext("cannot sign a certificate") {
      var hosts = hosts
      if case .node = identity, !hosts.contains(Self.clusterName) { hosts.append(Self.clusterName) }
      // Prefer the subject key identifier in the CA's certificate to a computed one. OpenSSL finds
      // the issuer by this identifier, and an externally created CA may have derived it with a
      // different method.
      let identifier =
        try certificate.extensions.subjectKeyIdentifier
        ?? SubjectKeyIdentifier(hash: certificate.publicKey)
      let names = hosts.compactMap(SubjectAltName.init).map(\.generalName)
      // A user's name could be a host's, and some clients compare the common name with the host.
      var usages: [ExtendedKeyUsage.Usage] = [.serverAuth, .clientAuth]
      if case .user(_, .some) = identity { usages = [.clientAuth] }
      let signed = try Certificate(
        version: .v3, serialNumber: .init(), publicKey: .init(leafKey.publicKey),
        notValidBefore: start ?? Limits.validityStart, notValidAfter: expiry,
        issuer: certificate.subject, subject: try identity.subject,
        extensions: try Certificate.Extensions {
          Critical(BasicConstraints.notCertificateAuthority)
          Critical(KeyUsage(digitalSignature: true))
          try ExtendedKeyUsage(usages)
          AuthorityKeyIdentifier(keyIdentifier: identifier.keyIdentifier)
          if !names.isEmpty { SubjectAlternativeNames(names) }
        }, issuerPrivateKey: .init(key))
      return CertificateKeyPair(chain: [signed], key: leafKey)
    }
  }

  /// The SHA-256 hash of the CA certificate.
  package var fingerprint: [UInt8] {
    get throws(CertificateManagementError) { try certificate.fingerprint }
  }

  package var expiry: Date { certificate.notValidAfter }

  /// Throws unless nodes and clients would accept the certificates that this CA issues now.
  package func checkCanIssue(at now: Date) throws(CertificateManagementError) {
    guard certificate.isCA else { throw CertificateManagementError("it is not a CA certificate") }
    let usage: KeyUsage?
    do { usage = try certificate.extensions.keyUsage } catch {
      throw CertificateManagementError("its key usage extension is malformed")
    }
    guard usage?.keyCertSign != false else {
      throw CertificateManagementError("its key usage does not allow signing certificates")
    }
    // BoringSSL accepts only self-issued trust anchors.
    guard certificate.issuer == certificate.subject else {
      throw CertificateManagementError(
        "it is an intermediate CA, but the cluster needs a self-signed one")
    }
    guard expiry > now else { throw CertificateManagementError("it has expired") }
  }

  package var keyText: String { key.pemRepresentation + "\n" }

  /// The CA's certificate and private key, PEM-encoded.
  package var exportText: String {
    get throws(CertificateManagementError) { try CertificateKeyPair.text([certificate]) + keyText }
  }
}

extension Certificate {
  var isCA: Bool {
    if case .isCertificateAuthority? = try? extensions.basicConstraints { true } else { false }
  }

  var derBytes: [UInt8] {
    get throws(CertificateManagementError) {
      try CertificateManagementError.withContext("cannot encode a certificate") {
        var serializer = DER.Serializer()
        try serializer.serialize(self)
        return serializer.serializedBytes
      }
    }
  }

  var fingerprint: [UInt8] {
    get throws(CertificateManagementError) { Array(SHA256.hash(data: try derBytes)) }
  }
}
