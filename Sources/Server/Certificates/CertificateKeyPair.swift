internal import Crypto
package import FoundationEssentials
internal import NIOSSL
internal import SwiftASN1
internal import X509

/// A certificate chain from any issuer, and its private key.
package struct CertificateKeyPair: Sendable {
  /// The leaf certificate first, then its intermediates.
  let chain: [Certificate]
  /// The parsed private key, or nil if it is not a P-256 key. Keys of other types can be used only
  /// for TLS.
  let key: P256.Signing.PrivateKey?
  private let keyPEM: String

  init(chain: [Certificate], key: P256.Signing.PrivateKey) {
    self.chain = chain
    self.key = key
    keyPEM = key.pemRepresentation + "\n"
  }

  /// Parses a PEM chain and key.
  init(chain: String, key: String) throws(CertificateManagementError) {
    self.chain = try Self.certificates(chain)
    guard !self.chain.isEmpty else {
      throw CertificateManagementError("it contains no PEM certificate")
    }
    let document = try Self.privateKey(in: key)
    let parsedKey = try CertificateManagementError.withContext(
      "its key is not RSA, ECDSA or Ed25519"
    ) {
      try Certificate.PrivateKey(pemDocument: document)
    }
    guard parsedKey.publicKey == self.chain.first?.publicKey else { throw .mismatch }
    keyPEM = document.pemString + "\n"
    self.key = try? P256.Signing.PrivateKey(pemRepresentation: document.pemString)
  }

  /// Extracts the private key from PEM text, which may also contain certificates or EC parameters.
  static func privateKey(in text: String) throws(CertificateManagementError) -> PEMDocument {
    guard !text.contains("ENCRYPTED PRIVATE KEY"), !text.contains("4,ENCRYPTED") else {
      throw CertificateManagementError("its key has a passphrase; remove it with openssl pkey")
    }
    let documents = (try? PEMDocument.parseMultiple(pemString: text)) ?? []
    guard let key = documents.first(where: { $0.discriminator.hasSuffix("PRIVATE KEY") }) else {
      throw CertificateManagementError("its key file contains no private key in PEM format")
    }
    return key
  }

  static func certificates(_ text: String) throws(CertificateManagementError) -> [Certificate] {
    try CertificateManagementError.withContext("it is not a valid PEM certificate") {
      try PEMDocument.parseMultiple(pemString: text).filter { $0.discriminator == "CERTIFICATE" }
        .map { try Certificate(pemDocument: $0) }
    }
  }

  /// The earliest expiry in the chain.
  package var expiry: Date { chain.map(\.notValidAfter).min() ?? .distantPast }

  /// Whether the leaf certificate's validity starts after `now`, as happens if it was issued while
  /// the clock was ahead.
  func isNotYetValid(at now: Date) -> Bool { chain.first.map { $0.notValidBefore > now } ?? false }

  package var identity: CertificateIdentity? {
    chain.first.flatMap { CertificateIdentity($0.subject) }
  }

  package var chainText: String {
    get throws(CertificateManagementError) { try Self.text(chain) }
  }

  package var keyText: String { keyPEM }

  static func text(_ certificates: [Certificate]) throws(CertificateManagementError) -> String {
    try CertificateManagementError.withContext("cannot encode a certificate") {
      try certificates.map { try $0.serializeAsPEM().pemString + "\n" }.joined()
    }
  }

  /// The chain and key as NIOSSL sources.
  func sources() throws -> ([NIOSSLCertificateSource], NIOSSLPrivateKeySource) {
    let chain = try chain.map {
      NIOSSLCertificateSource.certificate(
        try NIOSSLCertificate(bytes: try $0.derBytes, format: .der))
    }
    let key = try NIOSSLPrivateKey(bytes: Array(keyPEM.utf8), format: .pem)
    return (chain, .privateKey(key))
  }
}
