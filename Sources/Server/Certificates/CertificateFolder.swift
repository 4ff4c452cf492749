internal import Crypto
package import FoundationEssentials
internal import Glibc
internal import SwiftASN1
internal import X509

/// Where a node keeps the cluster's authority and its own certificate: `tls` in its data directory.
package struct CertificateFolder: Hashable, Sendable {
  package static let name = "tls"

  package let path: String

  /// - Parameter data: the node's data directory.
  package init(in data: String) { path = "\(data)/\(Self.name)" }

  /// The certificates that the cluster's members and users are signed by; a client needs it alone.
  package var authorityFile: String { path + "/authority.pem" }
  var authorityKeyFile: String { path + "/authority.key" }
  private var nodeFile: String { path + "/node.pem" }
  private var nodeKeyFile: String { path + "/node.key" }

  /// Whether there is an authority here.
  package var isMade: Bool { access(authorityFile, F_OK) == 0 }

  /// Keeps the authority here, and makes the node a certificate.
  package func write(
    _ authority: Authority, for node: CertificateHolder, hosts: [String], at now: Date
  ) throws(CertificateFault) {
    try SecretFile.makeDirectory(path)
    try SecretFile.write(authority.keyText, to: authorityKeyFile, isSecret: true)
    try write(try authority.issue(to: node, hosts: hosts, at: now))
    // Last, because it says that the rest is there.
    try SecretFile.write(
      try KeyedCertificate.text([authority.certificate]), to: authorityFile, isSecret: false)
  }

  func write(_ own: KeyedCertificate) throws(CertificateFault) {
    // Who reads between the two finds that they do not belong together.
    try SecretFile.write(own.keyText, to: nodeKeyFile, isSecret: true)
    try SecretFile.write(try own.chainText, to: nodeFile, isSecret: false)
  }

  /// The authority with its key; nil where the key is not kept.
  package func authority() throws(CertificateFault) -> Authority? {
    guard let key = try SecretFile.read(authorityKeyFile, isSecret: true) else { return nil }
    let own = try CertificateFault.naming("\(authorityKeyFile) is not a P-256 key in PEM format") {
      try P256.Signing.PrivateKey(pemRepresentation: key)
    }
    let known = try trusted()
    guard
      let certificate = known.first(where: { $0.publicKey == Certificate.PublicKey(own.publicKey) })
    else {
      throw CertificateFault(
        """
        \(authorityKeyFile) matches no certificate in \(authorityFile); the CA's key and \
        certificate must come from the same CA
        """
      )
    }
    return try Authority(certificate, key: own)
  }

  /// Whose signatures count; never empty.
  func trusted() throws(CertificateFault) -> [Certificate] {
    try Self.certificates(authorityFile)
  }

  /// The node that its certificate names.
  package func holder() throws(CertificateFault) -> CertificateHolder? { try own()?.holder }

  /// The node's own; nil when there is none yet.
  func own() throws(CertificateFault) -> KeyedCertificate? {
    guard let chain = try SecretFile.read(nodeFile, isSecret: false),
      let key = try SecretFile.read(nodeKeyFile, isSecret: true)
    else { return nil }
    do { return try KeyedCertificate(chain: chain, key: key) } catch {
      // A crash came between the two files: they are as good as none.
      if error == .mismatch { return nil }
      throw CertificateFault("\(nodeFile): \(error)")
    }
  }

  static func certificates(_ file: String) throws(CertificateFault) -> [Certificate] {
    guard let text = try SecretFile.read(file, isSecret: false) else {
      throw CertificateFault("\(file) does not exist")
    }
    let found: [Certificate]
    do { found = try KeyedCertificate.certificates(text) } catch {
      throw CertificateFault("\(file): \(error)")
    }
    guard !found.isEmpty else { throw CertificateFault("\(file) contains no certificate") }
    return found
  }

  /// What a new member is given: the authority's certificate and its key, in PEM.
  package func handedOn() throws(CertificateFault) -> (certificate: String, key: String)? {
    guard let authority = try authority() else { return nil }
    return (try KeyedCertificate.text([authority.certificate]), authority.keyText)
  }
}

extension Authority {
  /// As `CertificateFolder.handedOn` gave it.
  package init(certificate: String, key: String) throws(CertificateFault) {
    guard let first = try KeyedCertificate.certificates(certificate).first else {
      throw CertificateFault("there is no CA certificate")
    }
    let own = try CertificateFault.naming("the CA's key must be ECDSA P-256") {
      try P256.Signing.PrivateKey(
        pemRepresentation: KeyedCertificate.privateKey(in: key).pemString)
    }
    try self.init(first, key: own)
  }
}
