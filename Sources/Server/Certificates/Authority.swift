internal import Crypto
package import FoundationEssentials
internal import SwiftASN1
internal import X509

/// The cluster's own authority: signs for nodes and users, and is all that they trust.
package struct Authority: Sendable {
  let certificate: Certificate
  let key: P256.Signing.PrivateKey

  /// Every node's certificate has this name. A client that asks for it (SNI) is shown that
  /// certificate and may log in with one from this CA, whatever the node's `tls` settings are.
  package static let clusterName = "cluster.quoin.invalid"

  init(_ certificate: Certificate, key: P256.Signing.PrivateKey) throws(CertificateFault) {
    guard certificate.publicKey == Certificate.PublicKey(key.publicKey) else {
      throw CertificateFault("the CA's key does not match its certificate")
    }
    self.certificate = certificate
    self.key = key
  }

  /// A new one.
  package init(at now: Date) throws(CertificateFault) {
    let key = P256.Signing.PrivateKey()
    self.key = key
    certificate = try CertificateFault.naming("cannot create a CA") {
      let name = try DistinguishedName {
        OrganizationName("quoin")
        CommonName("cluster authority \(Self.word())")
      }
      return try Certificate(
        version: .v3, serialNumber: .init(), publicKey: .init(key.publicKey),
        notValidBefore: now - Limits.clockDifference, notValidAfter: now + Limits.authorityLife,
        issuer: name, subject: name,
        extensions: Certificate.Extensions {
          Critical(BasicConstraints.isCertificateAuthority(maxPathLength: 0))
          Critical(KeyUsage(keyCertSign: true, cRLSign: true))
          SubjectKeyIdentifier(hash: .init(key.publicKey))
        }, issuerPrivateKey: .init(key))
    }
  }

  // So that people can tell the authorities of two clusters apart.
  private static func word() -> String {
    var chance = SystemRandomNumberGenerator()
    return String(chance.next() as UInt32, radix: 16)
  }

  /// A certificate and its key, signed by this authority.
  /// - Parameters:
  ///   - hosts: names and addresses under which the holder is reached.
  ///   - life: in seconds; nil: what nodes get.
  package func issue(
    to holder: CertificateHolder, hosts: [String] = [], at now: Date, life: TimeInterval? = nil
  ) throws(CertificateFault) -> KeyedCertificate {
    let own = P256.Signing.PrivateKey()
    let end = min(now + (life ?? Limits.nodeLife), certificate.notValidAfter)
    return try CertificateFault.naming("cannot sign a certificate") {
      var hosts = hosts
      if case .node = holder, !hosts.contains(Self.clusterName) { hosts.append(Self.clusterName) }
      // A CA from elsewhere may derive it differently, and OpenSSL finds the issuer by it.
      let identifier =
        try certificate.extensions.subjectKeyIdentifier
        ?? SubjectKeyIdentifier(hash: certificate.publicKey)
      let names = hosts.compactMap(HostName.init).map(\.generalName)
      let signed = try Certificate(
        version: .v3, serialNumber: .init(), publicKey: .init(own.publicKey),
        notValidBefore: now - Limits.clockDifference, notValidAfter: end,
        issuer: certificate.subject, subject: try holder.subject,
        extensions: try Certificate.Extensions {
          Critical(BasicConstraints.notCertificateAuthority)
          Critical(KeyUsage(digitalSignature: true))
          try ExtendedKeyUsage([.serverAuth, .clientAuth])
          AuthorityKeyIdentifier(keyIdentifier: identifier.keyIdentifier)
          if !names.isEmpty { SubjectAlternativeNames(names) }
        }, issuerPrivateKey: .init(key))
      return KeyedCertificate(chain: [signed], key: own)
    }
  }

  /// What tells it from every other: SHA-256 of its certificate.
  package var fingerprint: [UInt8] {
    get throws(CertificateFault) { try certificate.fingerprint }
  }

  package var end: Date { certificate.notValidAfter }

  /// Throws unless nodes and clients would accept the certificates that this CA issues now.
  package func checkCanIssue(at now: Date) throws(CertificateFault) {
    guard certificate.isCA else { throw CertificateFault("it is not a CA certificate") }
    let usage: KeyUsage?
    do { usage = try certificate.extensions.keyUsage } catch {
      throw CertificateFault("its key usage extension is malformed")
    }
    guard usage?.keyCertSign != false else {
      throw CertificateFault("its key usage does not allow signing certificates")
    }
    // BoringSSL accepts only self-issued trust anchors.
    guard certificate.issuer == certificate.subject else {
      throw CertificateFault("it is an intermediate CA, but the cluster needs a self-signed one")
    }
    guard end > now else { throw CertificateFault("it has expired") }
    guard certificate.notValidBefore <= now + Limits.clockDifference else {
      throw CertificateFault("it is not valid yet, according to this machine's clock")
    }
  }

  package var keyText: String { key.pemRepresentation + "\n" }

  /// Its certificate and its private key, in PEM.
  package var exportText: String {
    get throws(CertificateFault) { try KeyedCertificate.text([certificate]) + keyText }
  }
}

extension Certificate {
  var isCA: Bool {
    if case .isCertificateAuthority? = try? extensions.basicConstraints { true } else { false }
  }

  var derBytes: [UInt8] {
    get throws(CertificateFault) {
      try CertificateFault.naming("cannot encode a certificate") {
        var serializer = DER.Serializer()
        try serializer.serialize(self)
        return serializer.serializedBytes
      }
    }
  }

  var fingerprint: [UInt8] {
    get throws(CertificateFault) { Array(SHA256.hash(data: try derBytes)) }
  }
}
