internal import Crypto
internal import FoundationEssentials
internal import X509

/// A message sent to a node during CA rotation. It lists the CAs to trust and may include a new CA
/// signing key. A cluster may use TLS without user authentication, so the update is authorized by a
/// signature from a CA that the node already trusts.
package struct CARotationStep: Sendable {
  /// The PEM-encoded CA certificates to trust, optionally followed by the new signing CA's private
  /// key.
  package let text: String
  /// The Base64-encoded ECDSA signature of the update.
  package let signature: String

  package init(text: String, signature: String) { (self.text, self.signature) = (text, signature) }

  package init(
    trusting trusted: [CACertificate], signingWith active: CertificateAuthority? = nil,
    by signer: CertificateAuthority
  ) throws(CertificateManagementError) {
    let text = try CertificateKeyPair.text(trusted.map(\.certificate)) + (active?.keyText ?? "")
    let signature = try CertificateManagementError.withContext("cannot sign the CA update") {
      try signer.key.signature(for: Self.message(text))
    }
    self.init(text: text, signature: signature.rawRepresentation.base64EncodedString())
  }

  // Returns the bytes to sign. The prefix provides domain separation, so that no other signature by
  // the CA is valid for an update.
  private static func message(_ text: String) -> Data { Data("quoin CA update\n\(text)".utf8) }

  fileprivate func isSigned(by certificate: Certificate) -> Bool {
    guard let key = P256.Signing.PublicKey(certificate.publicKey),
      let bytes = Data(base64Encoded: signature),
      let signature = try? P256.Signing.ECDSASignature(rawRepresentation: bytes)
    else { return false }
    return key.isValidSignature(signature, for: Self.message(text))
  }
}

extension CertificateDirectory {
  /// Verifies and stores a CA update. The update's trust list must include this node's current
  /// signing CA. If the node crashes after writing the certificates but before writing the new key,
  /// the old key then still has a matching certificate.
  func apply(_ update: CARotationStep) throws(CertificateManagementError) {
    guard try trusted().contains(where: update.isSigned) else {
      throw CertificateManagementError(
        """
        the update is not signed by a CA that this node trusts; compare the output of kvctl ca \
        show on the nodes
        """
      )
    }
    let certificates = try CertificateKeyPair.certificates(update.text)
    guard let current = try ca(), certificates.contains(current.certificate) else {
      throw CertificateManagementError(
        """
        the CA update omits the CA that this node uses for signing, or this node does not have \
        the CA's key
        """
      )
    }
    var next: CertificateAuthority?
    if update.text.contains("PRIVATE KEY") {
      next = try CertificateAuthority(certificate: update.text, key: update.text)
    }
    try SecretFile.write(
      try CertificateKeyPair.text(certificates), to: caFile, isSecret: false)
    guard let next, next.certificate != current.certificate else { return }
    // Revoke first: once the key is replaced, a repeated update does nothing.
    try revokeTokens()
    try SecretFile.write(next.keyText, to: caKeyFile, isSecret: true)
  }

  /// Replaces all trusted CAs with `ca`. Stop the node first, because it closes connections
  /// authenticated by the old CA only after a delay.
  package func replace(with ca: CertificateAuthority) throws(CertificateManagementError) {
    try revokeTokens()
    let both = try [ca.certificate] + trusted().filter { $0 != ca.certificate }
    try SecretFile.write(try CertificateKeyPair.text(both), to: caFile, isSecret: false)
    try SecretFile.write(ca.keyText, to: caKeyFile, isSecret: true)
    try SecretFile.write(
      try CertificateKeyPair.text([ca.certificate]), to: caFile, isSecret: false)
  }

  /// The CA for a user's certificate. During a rotation that is the next one, because the current
  /// one's certificates stop working at its end.
  package func caForUsers() throws(CertificateManagementError) -> CertificateAuthority {
    guard let current = try ca() else {
      throw CertificateManagementError("this node does not have the CA's key; use another node")
    }
    let trusted = try trusted()
    if let next = try rotation()?.next, trusted.contains(next.certificate) { return next }
    guard trusted.count == 1 else {
      throw CertificateManagementError(
        "a CA rotation is in progress; name the node where it was started with --endpoints")
    }
    return current
  }

  /// A rotation that was begun on this machine and is not finished.
  package struct PendingCARotation {
    package let next: CertificateAuthority
    package let isCompromised: Bool

    package init(next: CertificateAuthority, isCompromised: Bool) {
      (self.next, self.isCompromised) = (next, isCompromised)
    }
  }

  private var rotationFile: String { path + "/rotation" }

  /// Returns the pending CA rotation, or nil if none is in progress.
  package func rotation() throws(CertificateManagementError) -> PendingCARotation? {
    guard let text = try SecretFile.read(rotationFile, isSecret: true) else { return nil }
    return PendingCARotation(
      next: try CertificateAuthority(certificate: text, key: text),
      isCompromised: text.hasPrefix("compromised"))
  }

  /// Stores the pending rotation, or clears it if nil.
  package func record(_ rotation: PendingCARotation?) throws(CertificateManagementError) {
    guard let rotation else {
      try SecretFile.remove(rotationFile)
      return
    }
    let kind = rotation.isCompromised ? "compromised" : "planned"
    try SecretFile.write("\(kind)\n" + rotation.next.exportText, to: rotationFile, isSecret: true)
  }
}
