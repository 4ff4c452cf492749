internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import X509

/// One step of a CA rotation: the CAs that a node is to trust, and possibly the key that it is to
/// sign with. It is signed by a CA that the node already trusts, because a cluster may have TLS
/// without authentication.
package struct AuthorityUpdate: Sendable {
  /// PEM: certificates, and at most one private key.
  package let text: String
  /// Base64.
  package let signature: String

  package init(text: String, signature: String) { (self.text, self.signature) = (text, signature) }

  package init(
    trusting trusted: [TrustedAuthority], signingWith active: Authority? = nil, by signer: Authority
  ) throws(CertificateFault) {
    let text = try KeyedCertificate.text(trusted.map(\.certificate)) + (active?.keyText ?? "")
    let signature = try CertificateFault.naming("cannot sign the CA update") {
      try signer.key.signature(for: Self.message(text))
    }
    self.init(text: text, signature: signature.rawRepresentation.base64EncodedString())
  }

  // The prefix keeps any other signature of the CA from passing for an update.
  private static func message(_ text: String) -> Data { Data("quoin CA update\n\(text)".utf8) }

  fileprivate func isSigned(by certificate: Certificate) -> Bool {
    guard let key = P256.Signing.PublicKey(certificate.publicKey),
      let bytes = Data(base64Encoded: signature),
      let signature = try? P256.Signing.ECDSASignature(rawRepresentation: bytes)
    else { return false }
    return key.isValidSignature(signature, for: Self.message(text))
  }
}

extension CertificateFolder {
  /// Verifies and stores an update. It must keep the CA that this node signs with, so that a crash
  /// between the two files leaves a usable pair.
  func apply(_ update: AuthorityUpdate) throws(CertificateFault) {
    guard try trusted().contains(where: update.isSigned) else {
      throw CertificateFault(
        """
        the update is not signed by a CA that this node trusts; compare the output of kvctl ca \
        show on the nodes
        """
      )
    }
    let certificates = try KeyedCertificate.certificates(update.text)
    guard let current = try authority(), certificates.contains(current.certificate) else {
      throw CertificateFault(
        """
        the CA update omits the CA that this node uses for signing, or this node does not have \
        the CA's key
        """
      )
    }
    var next: Authority?
    if update.text.contains("PRIVATE KEY") {
      next = try Authority(certificate: update.text, key: update.text)
    }
    try SecretFile.write(
      try KeyedCertificate.text(certificates), to: authorityFile, isSecret: false)
    guard let next, next.certificate != current.certificate else { return }
    try SecretFile.write(next.keyText, to: authorityKeyFile, isSecret: true)
    try revokeTokens()
  }

  /// Trusts only this CA from now on. The node must be restarted, to end its connections.
  package func replace(with authority: Authority) throws(CertificateFault) {
    try revokeTokens()
    let both = try [authority.certificate] + trusted().filter { $0 != authority.certificate }
    try SecretFile.write(try KeyedCertificate.text(both), to: authorityFile, isSecret: false)
    try SecretFile.write(authority.keyText, to: authorityKeyFile, isSecret: true)
    try SecretFile.write(
      try KeyedCertificate.text([authority.certificate]), to: authorityFile, isSecret: false)
  }

  /// A rotation that was begun on this machine and is not finished.
  package struct Rotation {
    package let next: Authority
    package let isCompromised: Bool

    package init(next: Authority, isCompromised: Bool) {
      (self.next, self.isCompromised) = (next, isCompromised)
    }
  }

  private var rotationFile: String { path + "/rotation" }

  /// Nil if none is in progress.
  package func rotation() throws(CertificateFault) -> Rotation? {
    guard let text = try SecretFile.read(rotationFile, isSecret: true) else { return nil }
    return Rotation(
      next: try Authority(certificate: text, key: text),
      isCompromised: text.hasPrefix("compromised"))
  }

  /// Records a rotation, or with nil its end.
  package func record(_ rotation: Rotation?) throws(CertificateFault) {
    guard let rotation else {
      _ = unlink(rotationFile)
      return
    }
    let kind = rotation.isCompromised ? "compromised" : "planned"
    try SecretFile.write("\(kind)\n" + rotation.next.exportText, to: rotationFile, isSecret: true)
  }
}
