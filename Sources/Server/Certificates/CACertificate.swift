internal import Crypto
package import FoundationEssentials
internal import SwiftASN1
internal import X509

/// A trusted CA's certificate, without its key.
package struct CACertificate: Equatable, Sendable {
  let certificate: Certificate

  package init(_ ca: CertificateAuthority) { certificate = ca.certificate }

  init(_ certificate: Certificate) { self.certificate = certificate }

  /// Nil unless the bytes are a CA certificate.
  package init?(der: [UInt8]) {
    guard let certificate = try? Certificate(derEncoded: der), certificate.isCA else { return nil }
    self.certificate = certificate
  }

  package var expiry: Date { certificate.notValidAfter }

  package var text: String {
    get throws(CertificateManagementError) { try CertificateKeyPair.text([certificate]) }
  }

  /// The certificate's SHA-256 fingerprint, in hexadecimal.
  package var fingerprint: String {
    get throws(CertificateManagementError) {
      try certificate.fingerprint.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
  }

  /// Reads trust anchors from a PEM file. They are returned as raw DER, because BoringSSL supports
  /// algorithms that `Certificate` cannot parse.
  static func anchors(in file: String) throws(CertificateManagementError) -> [[UInt8]] {
    guard let text = try SecretFile.read(file, isSecret: false) else {
      throw CertificateManagementError("\(file) does not exist")
    }
    guard let parsed = try? PEMDocument.parseMultiple(pemString: text) else {
      throw CertificateManagementError("\(file) contains a truncated or malformed PEM block")
    }
    let documents = parsed.filter { $0.discriminator == "CERTIFICATE" }
    guard !documents.isEmpty else {
      throw CertificateManagementError("\(file) contains no certificate")
    }
    let anchors = documents.map(\.derBytes)
    guard !anchors.allSatisfy(isUselessAsAnchor) else {
      throw CertificateManagementError(
        "\(file) contains no CA certificate; add the CA that issues client certificates")
    }
    return anchors
  }

  /// Whether the certificate is a leaf that cannot serve as a trust anchor. Returns false for
  /// self-signed certificates and for X.509 v1 certificates (which have no CA flag), because both
  /// are valid anchors.
  private static func isUselessAsAnchor(_ der: [UInt8]) -> Bool {
    guard let certificate = try? Certificate(derEncoded: der) else { return false }
    return !certificate.isCA && certificate.version == .v3
      && certificate.issuer != certificate.subject
  }

  /// Makes intermediate CAs usable as trust anchors. BoringSSL accepts only self-issued anchors, so
  /// an intermediate whose issuer is not in `anchors` is rewritten to name itself as issuer. This
  /// works because BoringSSL does not check an anchor's signature.
  static func selfIssued(_ anchors: [[UInt8]]) throws -> [[UInt8]] {
    let parsed = anchors.map { try? Certificate(derEncoded: $0) }
    return try zip(anchors, parsed).map { der, ca in
      guard let ca, !parsed.contains(where: { $0?.subject == ca.issuer }) else { return der }
      return try anchor(ca, validFrom: ca.notValidBefore).derBytes
    }
  }

  /// The cluster's CA as a trust anchor that a clock cannot be too early for. Earlier releases and
  /// other tools date a CA from its creation.
  static func backdated(_ ca: Certificate) throws -> Certificate {
    ca.notValidBefore > Limits.validityStart ? try anchor(ca, validFrom: Limits.validityStart) : ca
  }

  /// The same for the CAs in a PEM text.
  package static func backdated(_ text: String) throws -> String {
    try CertificateKeyPair.text(CertificateKeyPair.certificates(text).map(backdated))
  }

  private static func anchor(_ ca: Certificate, validFrom start: Date) throws -> Certificate {
    let kept = ca.extensions.filter { $0.oid != .X509ExtensionID.authorityKeyIdentifier }
    return try Certificate(
      version: ca.version, serialNumber: ca.serialNumber, publicKey: ca.publicKey,
      notValidBefore: start, notValidAfter: ca.notValidAfter, issuer: ca.subject,
      subject: ca.subject, extensions: Certificate.Extensions(kept),
      issuerPrivateKey: .init(P256.Signing.PrivateKey()))
  }
}

extension CertificateDirectory {
  /// Returns the trusted CA certificates: normally one, or two during a CA rotation.
  package func trustedCAs() throws(CertificateManagementError) -> [CACertificate] {
    try trusted().map(CACertificate.init)
  }
}
