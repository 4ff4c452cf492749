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

  /// SHA-256, in hexadecimal.
  package var fingerprint: String {
    get throws(CertificateManagementError) {
      try certificate.fingerprint.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
  }

  /// The certificates in a PEM file, in DER: BoringSSL knows more algorithms than `Certificate`.
  static func anchors(in file: String) throws(CertificateManagementError) -> [[UInt8]] {
    guard let text = try SecretFile.read(file, isSecret: false) else {
      throw CertificateManagementError("\(file) does not exist")
    }
    let documents = ((try? PEMDocument.parseMultiple(pemString: text)) ?? [])
      .filter { $0.discriminator == "CERTIFICATE" }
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

  /// A self-signed certificate vouches for itself, and one of version 1 cannot be marked as a CA.
  private static func isUselessAsAnchor(_ der: [UInt8]) -> Bool {
    guard let certificate = try? Certificate(derEncoded: der) else { return false }
    return !certificate.isCA && certificate.version == .v3
      && certificate.issuer != certificate.subject
  }

  /// BoringSSL accepts only self-issued trust anchors, and does not check their signatures. So an
  /// intermediate CA whose issuer is not among them is restated as its own issuer.
  static func selfIssued(_ anchors: [[UInt8]]) throws -> [[UInt8]] {
    let parsed = anchors.map { try? Certificate(derEncoded: $0) }
    return try zip(anchors, parsed).map { der, ca in
      guard let ca, !parsed.contains(where: { $0?.subject == ca.issuer }) else { return der }
      let kept = ca.extensions.filter { $0.oid != .X509ExtensionID.authorityKeyIdentifier }
      return try Certificate(
        version: ca.version, serialNumber: ca.serialNumber, publicKey: ca.publicKey,
        notValidBefore: ca.notValidBefore, notValidAfter: ca.notValidAfter, issuer: ca.subject,
        subject: ca.subject, extensions: Certificate.Extensions(kept),
        issuerPrivateKey: .init(P256.Signing.PrivateKey())
      ).derBytes
    }
  }
}

extension CertificateDirectory {
  /// One CA, or two during a rotation.
  package func trustedCAs() throws(CertificateManagementError) -> [CACertificate] {
    try trusted().map(CACertificate.init)
  }
}
