internal import Crypto
package import FoundationEssentials
internal import Glibc
internal import SwiftASN1
internal import X509

/// The `tls` subdirectory of a node's data directory, with the cluster's CA and the node's
/// certificate.
package struct CertificateDirectory: Hashable, Sendable {
  package static let name = "tls"

  package let path: String

  /// - Parameter data: the node's data directory.
  package init(in data: String) { path = "\(data)/\(Self.name)" }

  /// The trusted CA certificates. This is the only file that a client needs.
  package var caFile: String { path + "/authority.pem" }
  var caKeyFile: String { path + "/authority.key" }
  private var nodeFile: String { path + "/node.pem" }
  private var nodeKeyFile: String { path + "/node.key" }

  package var hasCA: Bool { access(caFile, F_OK) == 0 }

  /// Stores the CA and issues the node's certificate.
  package func write(
    _ ca: CertificateAuthority, for node: CertificateIdentity, hosts: [String], at now: Date
  ) throws(CertificateManagementError) {
    try SecretFile.makeDirectory(path)
    try SecretFile.write(ca.keyText, to: caKeyFile, isSecret: true)
    try write(try ca.issue(to: node, hosts: hosts, at: now))
    // Write the CA certificate last, because its presence marks the directory as complete.
    try SecretFile.write(
      try CertificateKeyPair.text([ca.certificate]), to: caFile, isSecret: false)
  }

  func write(_ certificate: CertificateKeyPair) throws(CertificateManagementError) {
    // The two writes are not atomic together, but `nodeCertificate` detects a key that does not
    // match the certificate.
    try SecretFile.write(certificate.keyText, to: nodeKeyFile, isSecret: true)
    try SecretFile.write(try certificate.chainText, to: nodeFile, isSecret: false)
  }

  /// The signing CA, or nil if this node does not have its key.
  package func ca() throws(CertificateManagementError) -> CertificateAuthority? {
    guard let key = try SecretFile.read(caKeyFile, isSecret: true) else { return nil }
    let privateKey = try CertificateManagementError.withContext(
      "\(caKeyFile) is not a P-256 key in PEM format"
    ) {
      try P256.Signing.PrivateKey(pemRepresentation: key)
    }
    let known = try trusted()
    guard
      let certificate = known.first(where: {
        $0.publicKey == Certificate.PublicKey(privateKey.publicKey)
      })
    else {
      throw CertificateManagementError(
        """
        \(caKeyFile) matches no certificate in \(caFile); the CA's key and \
        certificate must come from the same CA
        """
      )
    }
    return try CertificateAuthority(certificate, key: privateKey)
  }

  /// The trusted CA certificates; never empty.
  func trusted() throws(CertificateManagementError) -> [Certificate] {
    try Self.certificates(caFile)
  }

  /// The identity in the node's certificate.
  package func identity() throws(CertificateManagementError) -> CertificateIdentity? {
    try nodeCertificate()?.identity
  }

  /// Nil if no certificate has been issued yet.
  func nodeCertificate() throws(CertificateManagementError) -> CertificateKeyPair? {
    guard let chain = try SecretFile.read(nodeFile, isSecret: false),
      let key = try SecretFile.read(nodeKeyFile, isSecret: true)
    else { return nil }
    do { return try CertificateKeyPair(chain: chain, key: key) } catch {
      // A mismatch results from a crash between writing the key and the certificate. Treat both as
      // missing, so that they are reissued.
      if error == .mismatch { return nil }
      throw CertificateManagementError("\(nodeFile): \(error)")
    }
  }

  static func certificates(_ file: String) throws(CertificateManagementError) -> [Certificate] {
    guard let text = try SecretFile.read(file, isSecret: false) else {
      throw CertificateManagementError("\(file) does not exist")
    }
    let found: [Certificate]
    do { found = try CertificateKeyPair.certificates(text) } catch {
      throw CertificateManagementError("\(file): \(error)")
    }
    guard !found.isEmpty else {
      throw CertificateManagementError("\(file) contains no certificate")
    }
    return found
  }

  /// The CA certificate and key in PEM, for a joining member.
  package func exportCA() throws(CertificateManagementError) -> (certificate: String, key: String)?
  {
    guard let ca = try ca() else { return nil }
    return (try CertificateKeyPair.text([ca.certificate]), ca.keyText)
  }
}

extension CertificateAuthority {
  /// Parses the PEM output of `CertificateDirectory.exportCA`.
  package init(certificate: String, key: String) throws(CertificateManagementError) {
    guard let first = try CertificateKeyPair.certificates(certificate).first else {
      throw CertificateManagementError("there is no CA certificate")
    }
    let privateKey = try CertificateManagementError.withContext("the CA's key must be ECDSA P-256")
    {
      try P256.Signing.PrivateKey(
        pemRepresentation: CertificateKeyPair.privateKey(in: key).pemString)
    }
    try self.init(first, key: privateKey)
  }
}
