internal import Crypto
package import FoundationEssentials
internal import NIOSSL
internal import SwiftASN1
internal import X509

/// A certificate, whoever signed it, and the key to it.
package struct KeyedCertificate: Sendable {
  /// The holder's own first, then those that lead to an authority.
  let chain: [Certificate]
  /// Nil: of another kind than the cluster's own; it is good for TLS alone.
  let key: P256.Signing.PrivateKey?
  private let keyPEM: String

  init(chain: [Certificate], key: P256.Signing.PrivateKey) {
    self.chain = chain
    self.key = key
    keyPEM = key.pemRepresentation + "\n"
  }

  /// Reads both from PEM.
  init(chain: String, key: String) throws(CertificateFault) {
    self.chain = try Self.certificates(chain)
    guard !self.chain.isEmpty else {
      throw CertificateFault("it contains no PEM certificate")
    }
    let document = try Self.privateKey(in: key)
    let own = try CertificateFault.naming("its key is not RSA, ECDSA or Ed25519") {
      try Certificate.PrivateKey(pemDocument: document)
    }
    guard own.publicKey == self.chain.first?.publicKey else { throw .mismatch }
    keyPEM = document.pemString + "\n"
    self.key = try? P256.Signing.PrivateKey(pemRepresentation: document.pemString)
  }

  /// A key file may also hold certificates, or the curve's parameters.
  static func privateKey(in text: String) throws(CertificateFault) -> PEMDocument {
    guard !text.contains("ENCRYPTED PRIVATE KEY"), !text.contains("4,ENCRYPTED") else {
      throw CertificateFault("its key has a passphrase; remove it with openssl pkey")
    }
    let documents = (try? PEMDocument.parseMultiple(pemString: text)) ?? []
    guard let key = documents.first(where: { $0.discriminator.hasSuffix("PRIVATE KEY") }) else {
      throw CertificateFault("its key file contains no private key in PEM format")
    }
    return key
  }

  static func certificates(_ text: String) throws(CertificateFault) -> [Certificate] {
    try CertificateFault.naming("it is not a valid PEM certificate") {
      try PEMDocument.parseMultiple(pemString: text).filter { $0.discriminator == "CERTIFICATE" }
        .map { try Certificate(pemDocument: $0) }
    }
  }

  /// When it stops being valid.
  package var end: Date { chain.map(\.notValidAfter).min() ?? .distantPast }

  /// Whether it was issued while the clock was ahead.
  func isPremature(at now: Date) -> Bool { chain.first.map { $0.notValidBefore > now } ?? false }

  package var holder: CertificateHolder? { chain.first.flatMap { CertificateHolder($0.subject) } }

  package var chainText: String {
    get throws(CertificateFault) { try Self.text(chain) }
  }

  package var keyText: String { keyPEM }

  static func text(_ certificates: [Certificate]) throws(CertificateFault) -> String {
    try CertificateFault.naming("cannot encode a certificate") {
      try certificates.map { try $0.serializeAsPEM().pemString + "\n" }.joined()
    }
  }

  /// As NIOSSL takes them.
  func sources() throws -> ([NIOSSLCertificateSource], NIOSSLPrivateKeySource) {
    let chain = try chain.map {
      NIOSSLCertificateSource.certificate(
        try NIOSSLCertificate(bytes: try $0.derBytes, format: .der))
    }
    let key = try NIOSSLPrivateKey(bytes: Array(keyPEM.utf8), format: .pem)
    return (chain, .privateKey(key))
  }
}
